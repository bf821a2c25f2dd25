/** Ava's `test` or `test.serial`. */
interface Declarer {
  readonly skip: (title: string, ...rest: never[]) => void;
}

/** Returns `test` if the condition holds. Otherwise its tests are skipped, and their titles say what they need. */
export function testIf<Test extends Declarer>(test: Test, condition: boolean, needs: string): Test['skip'] {
  const skip: Declarer['skip'] = (title, ...rest) => test.skip(`${title} (needs ${needs})`, ...rest);
  return condition ? (test as unknown as Test['skip']) : skip;
}
