import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { getAddress, type Hex, keccak256, pad, toFunctionSelector, toHex, zeroHash } from "viem"
import type { Contract } from "../../../../../plugins/sources/evm-rpc/inspection/contract.ts"
import { readGivenAbi } from "../../../../../plugins/sources/evm-rpc/inspection/given-abi.ts"
import type { Question, Reader } from "../../../../../plugins/sources/evm-rpc/reading/questions.ts"
import { vocabulariesOf } from "../../../../../plugins/sources/evm-rpc/inspection/vocabulary.ts"
import { wordCalls } from "../../../../../plugins/sources/evm-rpc/wording/calls.ts"
import { contextOf } from "../../../../../plugins/sources/evm-rpc/wording/context.ts"
import { callData } from "../../../../support/standard-contracts.ts"

const [VAULT, OTHER, BOB] = ["a1", "b2", "c3"].map((byte) => getAddress(`0x${byte.repeat(20)}`)) as [Hex, Hex, Hex]
const NAMES: Readonly<Record<string, string>> = { [VAULT]: "Vault", [OTHER]: "Other", [BOB]: "Bob" }
const TOKEN = { symbol: null, name: null, decimals: null }

/** Gives Vault these functions and getters of roles, and returns the wording of calls. */
const wordingWith = (functions: ReadonlyArray<string>, roles: Readonly<Record<string, string>> = {}) => {
  const getters = Object.keys(roles).map((name) => `${name}() view returns (bytes32)`)
  const abi = readGivenAbi([...functions, ...getters].map((one) => `function ${one}`))
  const hashes = new Map<string, string>(
    Object.entries(roles).map(([name, hash]) => [toFunctionSelector(`${name}()`), hash]),
  )
  const ask = (questions: Record<string, Question>) =>
    Effect.succeed(Object.values(questions).map(({ request, decode }) => decode(hashes.get(request.data)!)))
  const vocabularies = Effect.runSync(
    vocabulariesOf({ ask } as unknown as Reader, [
      { address: VAULT, facts: { abi, kinds: [] } } as unknown as Contract,
    ]),
  )
  const context = contextOf({
    selector: undefined,
    config: { chain_id: 1 },
    explorer: undefined,
    nameOf: (address) => NAMES[getAddress(address)],
    vocabularyOf: (address) => vocabularies[address.toLowerCase()],
  })
  return (inputs: ReadonlyArray<string>, keys: object = {}) =>
    wordCalls(
      inputs.map((input) => ({ via: "call", to: VAULT, value: "0", input, through: null, token: TOKEN, ...keys })),
      OTHER,
      context,
    )
}

const SET_FEE = "setFee(address receiver, uint16 fee)"
const SET_NOTE = "setNote(string note)"

describe("a call of a function in the contract's ABI", () => {
  it("is shown with its named arguments, and its addresses whole", () => {
    const list = "list((address token, int8[] ticks) market, bool)"
    const word = wordingWith([SET_FEE, list, "poke()"])
    const { text, addresses } = word([callData(SET_FEE, BOB, 9800)])
    assert.strictEqual(text, "calls setFee(receiver Bob, fee 9,800) on Vault")
    assert.deepInclude(addresses.at(-1), { name: "Argument receiver", value: `Bob (${BOB})` })
    assert.strictEqual(
      word([callData(list, { token: BOB, ticks: [-1, 2] }, true), callData("poke()")]).text,
      "calls list(market › token Bob, market › ticks [-1; 2], arg1 true) on Vault; calls poke() on Vault",
    )
    assert.strictEqual(
      word([1, 1, 2].map((fee) => callData(SET_FEE, BOB, fee))).text,
      "calls setFee(receiver Bob, fee 1) on Vault, 2 times; calls setFee(receiver Bob, fee 2) on Vault",
    )
    assert.include(word([callData("poke()")], { value: `${10n ** 18n}` }).text, "poke() on Vault, and pays it 1 ETH")
  })

  it("shows only its selector unless it decodes exactly, on that contract", () => {
    const empty = "fill(uint256[0][] items)"
    const word = wordingWith([SET_FEE, SET_NOTE, empty])
    const [fee, note] = [callData(SET_FEE, BOB, 1), callData(SET_NOTE, "a")]
    for (const input of [
      fee.slice(0, -2),
      `${fee}00`,
      `${fee.slice(0, 10)}ff${fee.slice(12)}`,
      `${fee.slice(0, -6)}010001`,
      `${note.slice(0, -2)}01`,
      callData(SET_NOTE, "a".repeat(40_000)),
      toFunctionSelector(empty) + pad("0x20").slice(2) + pad("0xffffffffff").slice(2),
    ])
      assert.strictEqual(word([input]).text, `calls function ${input.slice(0, 10)} on Vault`)
    assert.strictEqual(word([fee], { to: OTHER }).text, `calls function ${fee.slice(0, 10)} on Other`)
    assert.include(word([fee], { via: "delegatecall" }).text, "whose code can do anything")
  })

  it("cannot pose as our words, or as a well-known function", () => {
    // These have the selectors of transfer(address,uint256), and of each other.
    const clashing = ["many_msg_babbage(bytes1 a)", "burn(uint256 a)", "collate_propagate_storage(bytes16 a)"]
    const long = `${"f".repeat(500)}(uint8 ${"a".repeat(500)})`
    const word = wordingWith([SET_NOTE, "Pause(uint8 level)", long, ...clashing])
    assert.strictEqual(
      word([callData(SET_NOTE, 'a") on Vault; ”\u202e\n@all evil.com')]).text,
      `calls setNote(note "a') on Vault, ' [@]all evil[.]com") on Vault`,
    )
    assert.match(
      word([callData("Pause(uint8)", 0)]).text,
      /^calls function 0x\w{8} \(its own Pause\(level 0\)\) on Vault$/,
    )
    assert.match(word([callData("transfer(address,uint256)", BOB, 5n)]).text, /^transfers 5 .*to Bob/)
    assert.strictEqual(word([callData("burn(uint256)", 0n)]).text, "calls function 0x42966c68 on Vault")
    assert.isBelow(word([callData(long, 1)]).text.length, 160)
  })

  it("pushes no other call out of the message with its arguments", () => {
    const wide = `wide(${Array.from("abcdefgh", (name) => `uint256 ${name}`).join(",")})`
    const padding = [1n, 2n, 3n, 4n].map((n) => callData(wide, ...Array(8).fill(n << 100n)))
    const grants = [BOB, OTHER, VAULT].map((owner) => callData("transferOwnership(address)", owner))
    const { text } = wordingWith([wide])([...padding, ...grants])
    assert.lengthOf(text.match(/hands the ownership/g)!, 3)
    assert.lengthOf(text.match(/calls wide\(/g)!, 4)
    assert.include(text, "calls wide(…) on Vault")
    assert.isAtMost(text.length, 600)
  })
})

it("a role has the name of its getter on that contract, unless its hash is well known", () => {
  const [risk, twice] = [keccak256(toHex("RISK_ADMIN")), pad("0x07")]
  const setAdmin = "delegateRole(bytes32 role, bytes32 admin)"
  const word = wordingWith([setAdmin], {
    RISK_ADMIN_ROLE: risk,
    VIEWER_ROLE: zeroHash,
    READER_ROLE: keccak256(toHex("UPGRADER_ROLE")),
    GUEST: twice,
    treasurerRole: twice,
  })
  const grant = (role: string, keys = {}) => word([callData("grantRole(bytes32,address)", role, BOB)], keys).text
  assert.strictEqual(grant(risk), "gives Bob the role RISK_ADMIN_ROLE on Vault")
  assert.include(grant(zeroHash), "DEFAULT_ADMIN_ROLE")
  assert.include(grant(keccak256(toHex("UPGRADER_ROLE"))), "UPGRADER_ROLE")
  assert.include(grant(risk, { to: OTHER }), `the role ${risk.slice(0, 6)}`)
  assert.strictEqual(
    word([callData(setAdmin, risk, twice)]).text,
    "calls delegateRole(role RISK_ADMIN_ROLE, admin GUEST or treasurerRole) on Vault",
  )
})
