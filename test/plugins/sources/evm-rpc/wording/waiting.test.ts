/* What the message of a waiting call may leave out, and how it ends. */
import { assert, it } from "@effect/vitest"
import { zeroHash } from "viem"
import type { JsonObject } from "../../../../../core/plugin/index.ts"
import { finding } from "../../../../../plugins/sources/evm-rpc/selectors/verdict.ts"
import { HASH, messageOf, NOW, position, STRANGER, TREASURY, VAULT } from "../../../../core/flow/message/rendering.ts"
import { callData } from "../../../../support/standard-contracts.ts"

const token = { symbol: null, name: null, decimals: null }
const callTo = (to: string, input: string, more: JsonObject = {}) => ({
  via: "call",
  to,
  value: "0",
  input,
  through: null,
  token,
  ...more,
})
const upgrade = (data: string) => callTo(VAULT, callData("upgradeToAndCall(address,bytes)", STRANGER, data))
const pause = callTo(VAULT, callData("pause()"))

const NEW_CODE = finding({ kind: "value", found_by: "running", address: VAULT, name: "implementation", to: STRANGER })

const eventOf = (calls: ReadonlyArray<JsonObject>, waiting: JsonObject = {}): JsonObject => ({
  kind: "state",
  key: HASH,
  waiting: {
    queue: "timelock",
    address: TREASURY,
    executor: TREASURY,
    sender: null,
    relayer: null,
    stage: "ready",
    ended: null,
    runs_from: NOW,
    runs_until: null,
    is_new: false,
    pages: true,
    details: {},
    ...waiting,
  },
  calls,
  verdict: { harmful: true, not_run: null, not_compared: 0, not_read: 0, findings: [NEW_CODE] },
  block: position.block,
})

it("a call is left out only if an effect tells all of it", () => {
  const textOf = (call: JsonObject) => messageOf(eventOf([call, pause])).text
  assert.match(textOf(upgrade("0x")), /would replace the code of Vault by .*\. It pauses Vault$/)
  assert.match(textOf(upgrade(pause.input)), /It upgrades Vault to \S+ and calls pause/)
  assert.match(textOf({ ...upgrade("0x"), value: "1" }), /It upgrades Vault .*pays it/)
  assert.match(textOf({ ...upgrade("0x"), to: TREASURY }), /It upgrades Treasury/)
})

it("a wrapper is left out only if it pays nothing, and all its parts are listed", () => {
  const inputs = [pause.input, callData("unpause()")]
  const execute = "executeBatch(address[],uint256[],bytes[],bytes32,bytes32)"
  const wrapper = callTo(TREASURY, callData(execute, [VAULT, VAULT], [0n, 0n], inputs, zeroHash, zeroHash))
  const parts = inputs.map((input) => callTo(VAULT, input, { through: TREASURY }))
  assert.notInclude(messageOf(eventOf([wrapper, ...parts])).text, "executeBatch")
  assert.include(messageOf(eventOf([wrapper, parts[0]!])).text, "executeBatch")
  assert.include(messageOf(eventOf([{ ...wrapper, value: "1" }, ...parts])).text, "executeBatch")
})

it("the end of a harmful call is good news only if it has not run", () => {
  const alert = { status: "resolved", key: HASH, since: NOW - 60, id: "0" } as const
  const endings: ReadonlyArray<JsonObject> = [
    { ended: "run" },
    { ended: "run", pages: false },
    { ended: "cancelled", details: { may_have_run: true } },
    { ended: "cancelled" },
    { ended: "expired" },
  ]
  assert.deepStrictEqual(
    endings.map((waiting) => messageOf(eventOf([upgrade("0x")], waiting), { match: { alert } }).lapsed === true),
    [true, true, true, false, false],
  )
})
