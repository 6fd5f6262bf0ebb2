import { assert, describe, it } from "vitest"
import { MalformedAnswer } from "../../../../plugins/shared/json-rpc/index.ts"
import { addressFormatOf, addressOfScript } from "../../../../plugins/sources/bitcoin-rpc/address.ts"
import { type ChainName, CHAINS } from "../../../../plugins/sources/bitcoin-rpc/chains.ts"
import { hashText, outputsOf, parseBlock, parseTransaction } from "../../../../plugins/sources/bitcoin-rpc/raw-block.ts"
import { type MadeBlock, makeBlock, makeTransaction, SCRIPTS } from "../../../support/bitcoin-blocks.ts"
import { choices } from "../../../support/seed.ts"

const PARENT = "ab".repeat(32)
const HUGE = 2n ** 53n + 1n

const coinbase = makeTransaction("coinbase", [[SCRIPTS.key(0), 50n]], "coinbase")
const legacy = makeTransaction("legacy", [[SCRIPTS.key(1), HUGE]], "legacy")
const witness = makeTransaction("witness", [
  [SCRIPTS.segwit(2), 7n],
  [`6a${"00".repeat(300)}`, 0n],
])
const pegOut = makeTransaction("peg-out", [[SCRIPTS.segwit(3), 9n]], "mweb")

const BLOCKS: ReadonlyArray<readonly [ChainName, MadeBlock, ReadonlyArray<string>]> = [
  ["bitcoin", makeBlock(PARENT, 5, [coinbase, legacy, witness]), [`${witness.txid} 7,0`]],
  ["litecoin", makeBlock(PARENT, 5, [coinbase, legacy, pegOut], "mweb"), [`${pegOut.txid} 9`]],
  ["dogecoin", makeBlock(PARENT, 5, [coinbase, legacy], "auxpow"), []],
]

/** All that events are made from. */
const read = (name: ChainName, hex: unknown, hash: string) => {
  const { parentHash, timestamp, transactions } = parseBlock(CHAINS[name], hex, hash)
  return {
    parentHash,
    timestamp,
    paid: transactions.map((one) => `${hashText(one.id)} ${outputsOf(one).map(({ value }) => value)}`),
    scripts: transactions.flatMap((one) => outputsOf(one).map(({ script }) => script.toString("hex"))),
  }
}

it.each(["zz", "0", " 00"])("a raw transaction that is followed by %j is refused", (rest) => {
  const hex = legacy.bytes.toString("hex")
  assert.strictEqual(hashText(parseTransaction(hex, legacy.txid).id), legacy.txid)
  assert.throws(() => parseTransaction(hex + rest, legacy.txid), MalformedAnswer, /not hex/)
})

describe("a raw block", () => {
  it.each(BLOCKS)("of %s gives every transaction, with exact amounts", (name, { hex, hash }, last) => {
    assert.deepInclude(read(name, hex, hash), {
      parentHash: PARENT,
      timestamp: 5,
      paid: [`${coinbase.txid} 50`, `${legacy.txid} ${HUGE}`, ...last],
    })
  })

  it("is refused if it is changed, even in a way that keeps its Merkle root", () => {
    const { hex, hash } = makeBlock(PARENT, 5, [coinbase, legacy, witness])
    const repeated = makeBlock(PARENT, 5, [coinbase, legacy, witness, witness])
    assert.strictEqual(repeated.hash, hash)
    const withHeader = (other: MadeBlock) => hex.slice(0, 160) + other.hex.slice(160)
    for (const [changed, reason] of [
      [repeated.hex, /repeats transactions/],
      [withHeader(makeBlock(PARENT, 5, [coinbase, legacy])), /Merkle root/],
      [withHeader(makeBlock(PARENT, 5, [coinbase, witness, legacy])), /Merkle root/],
      [withHeader(makeBlock(PARENT, 5, [legacy, witness])), /coinbase/],
      [makeBlock(PARENT, 6, [coinbase, legacy, witness]).hex, /another hash/],
      [hex.slice(0, -2), /ends too early/],
      [`${hex}00`, /after its end/],
      [`${hex}zz`, /not hex/],
      [hex.replace("a", "š"), /not hex/],
      [{ tx: [] }, /not hex/],
    ] as const)
      assert.throws(() => read("bitcoin", changed, hash), MalformedAnswer, reason)
  })

  it.each(BLOCKS)("of %s is refused or read as before, however it is damaged", (name, { hex, hash }) => {
    const { between, chance } = choices(hex.length)
    const right = read(name, hex, hash)
    let refused = 0
    for (let round = 0; round < 3000; round++) {
      let bytes = Buffer.from(hex, "hex")
      for (let left = between(1, 3); left > 0; left--) {
        const at = between(0, bytes.length)
        // These begin long counts.
        const inserted = Array.from({ length: between(0, 5) }, () =>
          chance(0.5) ? between(0xfd, 0xff) : between(0, 255),
        )
        const end = chance(0.05) ? bytes.length : at + (chance(0.6) ? inserted.length : between(0, 40))
        bytes = Buffer.concat([bytes.subarray(0, at), Buffer.from(inserted), bytes.subarray(end)])
      }
      try {
        assert.deepStrictEqual(read(name, bytes.toString("hex"), hash), right)
      } catch (error) {
        if (!(error instanceof MalformedAnswer)) throw error
        refused++
      }
    }
    assert.isAbove(refused, 1000)
  })
})

const KEY = "751e76e8199196d454941c45d1b3a323f1433bd6"
const POINT = "79be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798"

describe("an address", () => {
  // Those of SegWit are the examples of BIP 173 and BIP 350.
  it.each([
    ["bitcoin", `76a914${KEY}88ac`, "1BgGZ9tcN4rm9KBzDn7KprQz87SZ26SAMH"],
    ["litecoin", `76a914${KEY}88ac`, "LVuDpNCSSj6pQ7t9Pv6d6sUkLKoqDEVUnJ"],
    ["dogecoin", `76a914${KEY}88ac`, "DFpN6QqFfUm3gKNaxN6tNcab1FArL9cZLE"],
    ["bitcoin", `0014${KEY}`, "bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4"],
    ["bitcoin", `5120${POINT}`, "bc1p0xlxvlhemja6c4dqv22uapctqupfhlxm9h8z3k2e72q4k9hcz7vqzk5jj0"],
    ["bitcoin", "6002751e", "bc1sw50qgdz25j"],
  ] as const)("of %s is made from the script %s", (name, script, address) => {
    assert.strictEqual(addressOfScript(CHAINS[name], Buffer.from(script, "hex")), address)
    assert.strictEqual(addressFormatOf(CHAINS[name]).parse(address), address)
  })

  it.each([
    ["bitcoin", `2102${POINT}ac`],
    ["bitcoin", `512102${POINT}51ae`],
    ["bitcoin", "6a0100"],
    ["bitcoin", ""],
    ["bitcoin", `0015${KEY}00`],
    ["dogecoin", `0014${KEY}`],
    ["litecoin", `5820${POINT}`],
  ] as const)("of %s is not made from the script '%s'", (name, script) => {
    assert.isNull(addressOfScript(CHAINS[name], Buffer.from(script, "hex")))
  })

  it("is folded to lower case only if it is bech32", () => {
    const { parse } = addressFormatOf(CHAINS.bitcoin)
    assert.strictEqual(
      parse("BC1QW508D6QEJXTDG4Y5R3ZARVARY0C5XW7KV8F3T4"),
      "bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4",
    )
    assert.isNull(parse("1bggz9tcn4rm9kbzdn7kprqz87sz26samh"))
    // Version 0 with the checksum of later versions.
    assert.isNull(parse("bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kemeawh"))
  })

  it.each([
    [" ", "1BgGZ9tcN4rm9KBzDn7KprQz87SZ26SAMH", "\u200b"],
    ["bitcoin:", "bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4", "?amount=1"],
    ["", "Bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4", ""],
  ])("that is written as '%s%s%s' is refused, and the right form is named", (before, address, after) => {
    const { parse, fault } = addressFormatOf(CHAINS.bitcoin)
    assert.isNull(parse(before + address + after))
    assert.include(fault!(before + address + after), `write it as ${address.replace("Bc1", "bc1")}`)
  })

  it("of Litecoin with the old prefix is refused, and the current one is named", () => {
    const script = Buffer.from(SCRIPTS.script(1), "hex")
    const old = addressOfScript(CHAINS.bitcoin, script)!
    const { parse, fault } = addressFormatOf(CHAINS.litecoin)
    assert.isNull(parse(old))
    assert.match(fault!(old), /write it as M/)
    assert.include(fault!(old), addressOfScript(CHAINS.litecoin, script)!)
  })
})
