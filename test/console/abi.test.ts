import { assert, describe, it } from "vitest"
import { signaturesIn } from "../../server/console/app/pages/monitor-editor/abi.ts"

const order = { name: "orders", type: "tuple[]", components: [{ name: "maker", type: "address" }] }

const ABI = [
  { type: "event", name: "Filled", inputs: [{ name: "id", type: "uint256", indexed: true }, order] },
  { type: "function", name: "fill", inputs: [order], stateMutability: "nonpayable" },
  { type: "function", name: "count", inputs: [], stateMutability: "view" },
  { type: "constructor", inputs: [] },
]

const INTERFACE = `interface Book {\r
  // A comment (with a bracket.
  event Filled(
    uint256 indexed id,
    (address maker)[] orders
  );
  function fill((address maker)[] orders);
  function count() external view returns (uint256);
}`

describe("an ABI that is pasted into the console", () => {
  it("gives the same signatures in every form", () => {
    const forms = [ABI, { abi: ABI }, { output: { abi: ABI } }, { result: JSON.stringify(ABI) }]
    for (const text of [...forms.map((form) => `\ufeff ${JSON.stringify(form, null, 2)}`), INTERFACE]) {
      assert.deepEqual(signaturesIn(text, "event"), ["event Filled(uint256 indexed id, (address maker)[] orders)"])
      assert.deepEqual(signaturesIn(text, "function"), ["function fill((address maker)[] orders)"])
    }
  })

  it("is told apart from broken JSON and from other text", () => {
    assert.isNull(signaturesIn(JSON.stringify(ABI).slice(0, -5), "event"))
    for (const text of ["hello", "{}", "[null, 5]"]) assert.deepEqual(signaturesIn(text, "event"), [])
  })
})
