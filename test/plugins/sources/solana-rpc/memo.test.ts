import { base58 } from "@scure/base"
import { assert, it } from "vitest"
import { decodeMemo } from "../../../../plugins/sources/solana-rpc/memo.ts"

it("decodes memos of every length", () => {
  const long = "\n注文 7, café ".repeat(30)
  for (const text of ["\0", "\0\0a\0", long, ...Array.from({ length: 60 }, (_, length) => long.slice(0, length))])
    assert.strictEqual(decodeMemo(base58.encode(Buffer.from(text))), text)
})
