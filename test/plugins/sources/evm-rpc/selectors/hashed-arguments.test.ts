import { Schema } from "effect"
import { keccak256, stringToHex } from "viem/utils"
import { expect, it } from "vitest"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"

const HASH = keccak256(stringToHex("alice"))
const address = `0x${"11".repeat(20)}`
const event = "event Named(string indexed name, bytes indexed data, bytes32 indexed id, address child)"
const factory = { address, event, param: "child", args: { name: HASH } }
const reads = { supply: { address: "$key", function: "function totalSupply() view returns (uint256)" } }

const warningsOf = (selector: object) =>
  evmRpc.warnings!(
    Schema.decodeUnknownSync(evmRpc.selector)(selector),
    Schema.decodeUnknownSync(evmRpc.config)({ chain_id: 1, url: "http://127.0.0.1" }),
  )

it.each([
  ["name", { kind: "event", event, args: { name: HASH } }],
  ["name", { kind: "event", event, args: { name: ["bob", HASH] } }],
  ["data", { kind: "event", event, args: { data: HASH } }],
  ["name", { kind: "event", event, address: { factory } }],
  ["name", { kind: "call", function: "function pause()", address: { factory } }],
  ["name", { kind: "state", every: 1, each: { factory }, reads }],
])("warns that args.%s is hashed again (%#)", (name, selector) => {
  expect(warningsOf(selector).join()).toMatch(new RegExp(`args\\.${name}.*looks like a hash`))
})

it("does not warn of plain values, or of an argument that is not hashed", () => {
  expect(warningsOf({ kind: "event", event, args: { name: "alice", data: "0x01", id: HASH } })).toEqual([])
})
