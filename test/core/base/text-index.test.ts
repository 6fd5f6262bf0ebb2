import { assert, it } from "@effect/vitest"
import { TextIndex } from "../../../core/base/text-index.ts"

it("finds exactly the texts that a scan finds", () => {
  const texts = Array.from({ length: 100 }, (_, i) => `${i ** 5} é😀 ${(i * 7919).toString(36)}`.slice(i % 9))
  const index = new TextIndex(texts)
  for (const [i, text] of texts.entries()) {
    for (const words of [[text], [text.slice(1, 2 + (i % 6))], [text.slice(0, 2), "é😀"], [`${text}!`]]) {
      const scanned = texts.flatMap((one, n) => (words.every((word) => one.includes(word)) ? n : []))
      assert.deepStrictEqual(index.find(words), scanned)
    }
  }
  assert.deepStrictEqual(new TextIndex([]).find(["abc"]), [])
})
