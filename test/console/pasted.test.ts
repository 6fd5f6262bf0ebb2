import { assert, it } from "vitest"
import { pastedValues, strayValues } from "../../server/console/app/pages/lists/pasted.ts"

it("reads the same values from every way to paste them", () => {
  for (const text of [
    "0xa1\n0xB2",
    "\ufeff0xa1\r\n\r\n 0xB2\u200b \r\n",
    "0xa1, 0xB2,",
    '"0xa1",\n“0xB2”\n""',
    "0xa1 0xB2; 0xa1",
    "# customers, new\n0xa1\t0xB2",
  ])
    assert.deepEqual(pastedValues(text), ["0xa1", "0xB2"], JSON.stringify(text))
  assert.deepEqual(pastedValues("Wrapped Ether, a;b"), ["Wrapped Ether", "a;b"])
  assert.deepEqual(pastedValues(" \n,"), [])
})

it("finds a heading or a second column among hex values", () => {
  assert.deepEqual(strayValues(pastedValues("address,name\n0xa1,Alice")), ["address", "name", "Alice"])
  assert.deepEqual(strayValues(["1", "USDC"]), [])
})
