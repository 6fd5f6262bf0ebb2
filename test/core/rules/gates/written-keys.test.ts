import { assert, it } from "vitest"
import { keyOfText, parseKey } from "../../../../core/rules/gates/key.ts"
import { evmAddress } from "../../../../plugins/shared/evm-address.ts"

const SHOWN = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
const LONG = "x".repeat(200)

it.each([
  ["address", SHOWN.toLowerCase(), [SHOWN, SHOWN.toLowerCase(), SHOWN.toUpperCase(), ` ${SHOWN.slice(2)}\n`]],
  ["address", null, ["0x7099…79C8", SHOWN.slice(0, -1)]],
  ["int", "16", ["16", "016", "0x10"]],
  ["int", null, ["1.5", "0x"]],
  ["bytes", "0xab", ["0xAB", "ab"]],
  ["string", keyOfText(LONG), [LONG, keyOfText(LONG)]],
] as const)("reads each spelling of a key of type %s as %s", (kind, key, spellings) => {
  for (const text of spellings) assert.strictEqual(parseKey({ kind }, evmAddress, text), key, text)
})
