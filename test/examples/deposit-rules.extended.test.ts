import { writeFileSync } from "node:fs"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { parseEther } from "viem"
import { addressOf, transfer } from "../../server/devnet/simulated/transfer.ts"
import { ALICE, makeEvmService, PAYER } from "../server/cli/reconcile/service.ts"
import { codeBlocks } from "../support/code-blocks.ts"

const USDC = "0xa0b86991c6218b36c1d19d4a2e9eb0ce3606eb48"
const [GAS_WALLET, BATCH] = [addressOf(0x2001), addressOf(0x2002)]

const PLUGIN = JSON.stringify(`${import.meta.dirname}/../../plugins/sources/evm-rpc/index.ts`)

it.live("the documented rules leave out small deposits and own gas, and their ledger reconciles", () =>
  Effect.gen(function* () {
    const { deploy, chain, folder } = yield* makeEvmService
    const { code } = codeBlocks("ts").find((block) => block.code.startsWith("// rules.ts\n"))!
    writeFileSync(`${folder}/rules.ts`, code.replace('"blockwatcher/plugins/evm-rpc"', PLUGIN))
    const { on } = yield* Effect.promise(() => import(`${folder}/rules.ts`))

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
