import { assert, describe, it } from "@effect/vitest"
import { MalformedAnswer } from "../../../../plugins/shared/json-rpc/index.ts"
import { readBlock } from "../../../../plugins/sources/solana-rpc/block.ts"
import { Routing } from "../../../../plugins/sources/solana-rpc/events.ts"
import { parseExactly } from "../../../../plugins/sources/solana-rpc/rpc.ts"
import { choices } from "../../../support/seed.ts"
import { memo, SOL, SolanaLedger, transferSol, transferTokens } from "../../../support/solana-ledger.ts"
import { nodeJson } from "../../../support/solana-node.ts"
import { alice, bob } from "./watch.ts"

const ledger = new SolanaLedger()
const mint = ledger.createMint("mint", 6)
const [from, to] = [await ledger.mintTo(mint, alice, 100n), await ledger.mintTo(mint, bob, 0n)]
ledger.setBalance(bob, 2n ** 60n)
ledger.send([transferTokens(mint, from, alice, to, 5n), transferSol(bob, alice, SOL), memo("hello")], { lookUp: [to] })
const { slot, transactions, ...header } = ledger.blocks.get(ledger.mine())!
const text = nodeJson({ result: { ...header, transactions: transactions.map(({ json }) => json) } })

const routing = new Routing([
  { id: "native", selector: { kind: "native_balance", include: ["signers", "changes"] } },
  { id: "tokens", selector: { kind: "token_balance" } },
])

/** Whether the text was read. What is read must also decode, or the runtime would skip the event. */
const isRead = (answer: string): boolean => {
  try {
    for (const event of routing.eventsOf(readBlock((parseExactly(answer) as any)?.result, slot))) {
      const { value, balance } = event.fields() as { readonly value: bigint; readonly balance: bigint }
      assert.isTrue(value > 0n && value < 2n ** 64n && balance >= 0n)
    }
    return true
  } catch (error) {
    if (error instanceof MalformedAnswer) return false
    throw error
  }
}

const ODD = [null, undefined, true, -1, 0.5, 255, 256, 2 ** 53, 1e300, "", "0", "-5", "1e3", "0OIl", [], [[]], {}]
const HUGE = ["9".repeat(100_000), Array<number>(100_000).fill(1), { length: 2 ** 40 }]

describe("the parser of blocks", () => {
  it("reads a block with one value replaced, or refuses it with a typed error", () => {
    const random = choices(1)
    const outcomes = Array.from({ length: 1000 }, (_, i) => {
      const block = parseExactly(text)
      const places: Array<readonly [any, string]> = []
      const visit = (value: any) => {
        if (typeof value !== "object" || value === null) return
        for (const key of Object.keys(value)) {
          places.push([value, key])
          if (key !== "logMessages") visit(value[key])
        }
      }
      visit(block)
      const [holder, key] = places[random.between(0, places.length - 1)]!
      const values = i % 20 === 0 ? HUGE : ODD
      holder[key] = values[random.between(0, values.length - 1)]
      return isRead(JSON.stringify(block))
    })
    assert.isTrue(isRead(text))
    assert.includeMembers(outcomes, [true, false])
  })

  it("does the same with damaged text", () => {
    const random = choices(2)
    for (let i = 0; i < 500; i++) {
      const at = random.between(0, text.length)
      const inserted = '0919[]{},"\\-e'[random.between(0, 12)]!.repeat(random.between(0, 20))
      isRead(text.slice(0, at) + inserted + text.slice(at + random.between(0, 20)))
      assert.isFalse(isRead(text.slice(0, Math.min(at, text.length - 1))))
    }
    assert.isFalse(isRead("[".repeat(2_000_000)))
    const unending = `"other":{"preBalances":[${"1, ".repeat(500_000)}0.5]},"blockhash"`
    assert.isTrue(isRead(text.replace('"blockhash"', unending)))
  })

  it("refuses balances whose keys are missing, as when a node leaves out those of a lookup table", () => {
    assert.isFalse(isRead(text.replaceAll('"loadedAddresses"', '"other"')))
  })
})
