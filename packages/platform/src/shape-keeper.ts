/** V8 fixes the size of a class's objects when it creates the seventh. */
const SIZING_OBJECTS = 7;

/**
 * For a class with more than 15 fields whose objects may all be gone at times. Its constructor passes `this` to the returned function.
 *
 * V8 takes the size of the objects from the shapes that are still alive. If the first objects came slowly and were all collected, it
 * leaves no room for fields, and every later object of the process is a dictionary, which takes 30 times as long to create. So the
 * latest object is kept until the size is fixed, and none afterwards.
 */
export function shapeKeeper(): (object: object) => void {
  const kept: { count: number; latest: object | null } = { count: 0, latest: null };
  return (object) => {
    if (kept.count > SIZING_OBJECTS) return;
    kept.count += 1;
    kept.latest = kept.count > SIZING_OBJECTS ? null : object;
  };
}
