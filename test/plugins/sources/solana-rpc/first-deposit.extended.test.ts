import { it } from "@effect/vitest"
import { Effect } from "effect"
import { SOL, SolanaLedger } from "../../../support/solana-ledger.ts"
import { solanaNode } from "../../../support/solana-node.ts"
import { waitFor } from "../../../support/wait.ts"
import { alice, watch } from "./watch.ts"

it.live("a watch guards a wallet's first stablecoin without waiting for its daily inspection", () =>
  Effect.gen(function* () {
    const ledger = new SolanaLedger()
    const usdc = ledger.createMint("EPjFWdd5AufqSSqeM2qN1xzybapC8G4wEGGkZwyTDt1v", 6)
    ledger.setBalance(alice, SOL)
    ledger.mine()
    const node = yield* solanaNode(ledger)
    const { resources } = yield* watch({ ...node.config, poll_interval_ms: 500 }, {})
    yield* resources.putWatch({ id: "w", addresses: [{ network: "sol", address: alice }] })
    yield* waitFor("it is inspected", resources.monitors, ({ length }) => length > 0)
    yield* Effect.promise(() => ledger.mintTo(usdc, alice, 10n ** 9n))
    const mining = Effect.andThen(
      Effect.sync(() => ledger.mine()),
      resources.monitors,
    )
    yield* waitFor("USDC is watched", mining, (all) => all.some(({ title }) => title?.startsWith("USDC is leaving")))
  }),
)
