import { it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { Blockwatcher, EventStore, layerSqlite } from "../../core/index.ts"
import { credit, Deposit, eventStore } from "../../examples/credit.ts"
import bitcoinRpc from "../../plugins/sources/bitcoin-rpc/index.ts"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import solanaRpc from "../../plugins/sources/solana-rpc/index.ts"
import { anvil } from "../support/anvil.ts"
import { startLitecoind } from "../support/regtest-nodes.ts"
import { temporaryFolder } from "../support/process.ts"
import { addressOf, SOL, SolanaLedger, transferSol } from "../support/solana-ledger.ts"
import { solanaNode } from "../support/solana-node.ts"
import { waitFor } from "../support/wait.ts"

it.live("one action credits deposits on three families of chains, and follows their forks", () =>
  Effect.gen(function* () {
    const ledger = new SolanaLedger()
    const [evm, litecoin, solana] = yield* Effect.all([anvil(), startLitecoind(), solanaNode(ledger)])
    const eth = "0x1111111111111111111111111111111111111111"
    const [btc, sol] = [yield* litecoin.newAddress(), addressOf("customer")]
    const quick = { confirmations: 0, poll_interval_ms: 20 }
    const start = (yield* litecoin.height) + 1
    const networks = [
      { id: "devnet", module: "evm-rpc", config: { ...quick, chain_id: 31337, urls: [evm.url], start: 0 } },
      {
        id: "btc",
        module: "bitcoin-rpc",
        config: { ...quick, chain: "litecoin-regtest", urls: [litecoin.url], start },
      },
      { id: "solana", module: "solana-rpc", config: { ...solana.config, start: ledger.mine() } },
    ]
    const lists = Object.entries({ eth, btc, sol }).map(([coin, one]) => ({ id: `${coin}-customers`, values: [one] }))
    const services = yield* Layer.build(
      Blockwatcher.layer({
        storage: layerSqlite({ path: `${yield* temporaryFolder}/deposits.db` }),
        plugins: [evmRpc, bitcoinRpc, solanaRpc],
        actions: [credit],
        eventStore,
        resources: { networks, lists: [...lists, { id: "wallets", values: [] }] },
      }),
    )
    const { orm } = Context.get(services, EventStore)
    const rows = Effect.promise(async () =>
      (await orm.em.fork().findAll(Deposit)).map(
        ({ chain, address, amount }) => `${chain.split(":")[0]} ${address} ${amount}`,
      ),
    )
    const holds = (...expected: ReadonlyArray<string>) =>
      waitFor(
        `the deposits are ${expected.join(", ")}`,
        rows,
        (found) => `${found.toSorted()}` === `${expected.toSorted()}`,
      )
    const [ether, coins, lamports] = [
      `eip155 ${eth} ${10n ** 20n}`,
      `bip122 ${btc} 150000000`,
      `solana ${sol} ${2n * SOL}`,
    ]

    yield* Effect.promise(() => evm.send([{ to: eth, value: 10n ** 20n }]))
    yield* Effect.andThen(litecoin.pay(btc, "1.5"), litecoin.mine())
    ledger.send([transferSol(ledger.payer, sol, 2n * SOL)])
    ledger.mine()
    yield* holds(ether, coins, lamports)

    yield* Effect.promise(() => evm.reorg(1).then(() => evm.mine(1)))
    yield* litecoin.fork(1)
    yield* holds(lamports)

    yield* litecoin.mine()
    yield* holds(coins, lamports)
  }),
)
