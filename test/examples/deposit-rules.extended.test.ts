import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { parseEther } from "viem"
import { on } from "../../examples/deposit-rules.ts"
import { addressOf, transfer } from "../../server/devnet/simulated/transfer.ts"
import { ALICE, makeEvmService, PAYER } from "../server/cli/reconcile/service.ts"

const USDC = "0xa0b86991c6218b36c1d19d4a2e9eb0ce3606eb48"
const [GAS_WALLET, BATCH] = [addressOf(0x2001), addressOf(0x2002)]

it.live("the example's rules leave out small deposits and own gas, and their ledger reconciles", () =>
  Effect.gen(function* () {
    const { deploy, chain } = yield* makeEvmService
    const [from, to, minimum] = [addressOf(PAYER), addressOf(ALICE), parseEther("0.001")]
    const batch = (sender: string, value: bigint) => ({ from: sender, to: BATCH, value, calls: [{ to, value }] })
    chain.mine(
      1,
      [999_999, 1_000_000].map((amount) => ({ ...transfer(0, PAYER, ALICE, amount), address: USDC })),
    )
    chain.mine(
      1,
      [],
      [
        { from, to, value: minimum - 1n },
        { from, to, value: minimum },
        batch(GAS_WALLET, 2n * minimum),
        batch(from, 3n * minimum),
      ],
    )
    const { assertSound, check } = yield* deploy({ on, lists: [{ id: "wallets", values: [GAS_WALLET] }] })
    for (const ledger of ["action", "sink"] as const) yield* assertSound(ledger, [1_000_000, 1e15, 3e15])
    assert.deepInclude(yield* check("action", { strict: true }), { clean: true, payments: 3, notes: [] })
  }),
)
