import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { bitcoinDeposits, bitcoinOutput } from "../../../../plugins/sources/bitcoin-rpc/index.ts"
import { solanaDeposits, solanaTokenBalance } from "../../../../plugins/sources/solana-rpc/index.ts"
import { makeTransaction } from "../../../support/bitcoin-blocks.ts"
import { extended, startBitcoinNode } from "../../../support/bitcoin-node.ts"
import { addressOf, SolanaLedger, transferTokens } from "../../../support/solana-ledger.ts"
import { solanaNode } from "../../../support/solana-node.ts"
import { brief, makeService } from "./service.ts"

const [network, list] = ["net", "customers"]

it.live.each([true, false])("mends a ledger of Bitcoin after a lost database; payments: %s", (payments) =>
  Effect.gen(function* () {
    const [to, script] = ["bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4", "0014751e76e8199196d454941c45d1b3a323f1433bd6"]
    const paying = (...amounts: ReadonlyArray<bigint>) => [
      makeTransaction(
        `${amounts}`,
        amounts.map((amount) => [script, amount]),
      ),
    ]
    const base = extended(undefined, paying(1n, 1n))
    const { url, state } = yield* startBitcoinNode(extended(base, paying(20n)))
    const config = { chain: "bitcoin", urls: [url], confirmations: 0, poll_interval_ms: 20, start: 1 }
    let head = 2
    const { deploy } = yield* makeService("bitcoin-rpc", config, [to], () => head)
    const on = payments ? bitcoinDeposits({ network, list }) : [bitcoinOutput({ id: "coin", network, to: { list } })]
    yield* (yield* deploy({ on })).close
    state.chain = extended(base, [], paying(300n), [])
    head = 4
    const { check, assertMends, close } = yield* deploy({ on, database: "new", config: { start: head } })
    assert.deepStrictEqual(brief(yield* check("sink")), ["orphaned orphaned_row 20", "missing not_sent 300"])
    yield* assertMends("action", ["orphaned not_reverted 20", "missing not_sent 300"], [1, 1, 300])
    assert.isTrue((yield* check("table", { strict: true })).clean, "a chain without tokens needs no asset")

    // The payment of 300 is mined again unseen, and the monitor no longer matches any credit.
    yield* close
    state.chain = extended(base, [], [], paying(300n), [])
    head = 5
    const edited = yield* deploy({
      on: [{ ...on[0]!, predicate: "false" }],
      database: "third",
      config: { start: head },
    })
    yield* edited.assertSound("action", [1, 1, 300])
  }),
)

it.live.each([true, false])("mends a ledger of Solana after a lost database and a rename; payments: %s", (payments) =>
  Effect.gen(function* () {
    const ledger = new SolanaLedger()
    const [to, mint] = [addressOf("customer"), ledger.createMint("token", 6)]
    const source = yield* Effect.promise(() => ledger.mintTo(mint, ledger.payer, 1_000n))
    const account = yield* Effect.promise(() => ledger.mintTo(mint, to, 0n))
    const pay = (amount: bigint) => {
      ledger.send([transferTokens(mint, source, ledger.payer, account, amount)])
      return ledger.mine()
    }
    const range = { from: ledger.mine() + 1 }
    let head = pay(1n)
    const { deploy } = yield* makeService("solana-rpc", (yield* solanaNode(ledger)).config, [to], () => head)
    const monitorsOn = (id: string) =>
      payments
        ? solanaDeposits({ network: id, list, tokens: [mint.address], own: [] })
        : [solanaTokenBalance({ id: "tokens", network: id, owner: { list }, direction: "in" })]
    yield* (yield* deploy({ on: monitorsOn(network), config: { start: range.from } })).close
    pay(20n)
    head = pay(300n)
    const renamed = { on: monitorsOn("renamed"), database: "new", config: { start: head } }
    const { assertMends, check, close } = yield* deploy(renamed)
    yield* assertMends("sink", ["missing not_sent 20"], [1, 20, 300], { range })
    yield* assertMends("action", ["missing not_applied 20"], [1, 20, 300], { range })
    assert.deepInclude(yield* check("action", { range, strict: true }), { clean: true, notes: [] })

    yield* close
    const edited = yield* deploy({ ...renamed, on: renamed.on.map((monitor) => ({ ...monitor, predicate: "false" })) })
    yield* edited.assertSound("action", [1, 20, 300], { range })
  }),
)
