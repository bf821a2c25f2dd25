import test from 'ava';
import { editedBody, shownText } from '../src/display/line-ends.ts';

/** Replaces text as a user does in the editor. */
function edit(body: string, from: string, to: string): string {
  const shown = shownText(body);
  return editedBody(body, shown.replace(from, to), shown.indexOf(from) + to.length);
}

test('a body that is not edited keeps its bytes', (t) => {
  for (const body of ['a\r\nb\r\n', 'a\rb', '\uFEFFa\r\n\n\r', '\uFEFF', '\n', 'a'])
    t.is(editedBody(body, shownText(body)), body);
});

test('an edit keeps the line ends and the byte order mark', (t) => {
  t.is(edit('a\r\nb\r\n', 'b', 'x'), 'a\r\nx\r\n');
  t.is(edit('a\rb\rc', 'b', 'x'), 'a\rx\rc');
  t.is(edit('\uFEFFa\r\nb\nc\rd', 'a', 'x'), '\uFEFFx\r\nb\nc\rd');
  t.is(edit('a\r\nb\nc\rd', 'b\n', ''), 'a\r\nc\rd');
  t.is(edit('a\r\nb\nc\rd', 'a\nb\nc\nd', 'w\nx\ny\nz'), 'w\r\nx\ny\rz');
});

test('a new line ends as the line in which it is typed', (t) => {
  t.is(edit('a\nb\r\nc\n', 'b', 'b\nx\ny'), 'a\nb\r\nx\r\ny\r\nc\n');
  t.is(edit('a\r\nb', 'b', 'b\nc'), 'a\r\nb\r\nc');
  t.is(edit('a', 'a', 'a\nb'), 'a\nb');
});

test('the caret tells which of two line ends was deleted', (t) => {
  t.is(editedBody('a\r\n\nb', 'a\nb', 1), 'a\nb');
  t.is(editedBody('a\r\n\nb', 'a\nb', 2), 'a\r\nb');
});

test('an emptied body has no byte order mark, and a pasted one is not doubled', (t) => {
  t.is(editedBody('\uFEFFa', ''), '');
  t.is(editedBody('\uFEFFa', '\uFEFFb'), '\uFEFFb');
});
