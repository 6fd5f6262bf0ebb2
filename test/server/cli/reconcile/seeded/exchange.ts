/* A deposit service with a database of its own, on a simulated chain whose traffic a seed decides. */
import { hash } from "node:crypto"
import { assert } from "@effect/vitest"
import { defineEntity, p } from "@mikro-orm/core"
import { MikroORM } from "@mikro-orm/sqlite"
import { Context, Effect, Exit, Layer, Scope } from "effect"
import { Action, Actions, EventStore } from "../../../../../core/index.ts"
import evmRpc, { evmDeposits } from "../../../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { addressOf, transfer } from "../../../../../server/devnet/simulated/transfer.ts"
import { serveRuntime } from "../../../../support/advice.ts"
import { releaseNewDatabase } from "../../../../support/hold.ts"
import { waitForCheckpoint } from "../../../../support/network.ts"
import { databaseFile, resourcesOf, startRuntime } from "../../../../support/runtime.ts"
import type { Choices } from "../../../../support/seed.ts"
import { wait, waitFor } from "../../../../support/wait.ts"

/** A credit. Its key is the match's id, so that the table would show a payment that is applied twice. */
const Deposit = defineEntity({
  name: "Deposit",
  properties: {
    match: p.text().primary(),
    payment: p.text(),
    block: p.integer(),
    hash: p.text(),
    address: p.text(),
    asset: p.text(),
    amount: p.integer(),
  },
})

const [TOKENS, PAYER, STRANGER, OTHER_TOKEN] = [[0xabcdef01, 0xabcdef02], 3, 4, 5]
const CUSTOMERS = [0, 1, 2, 3, 4, 5].map((i) => 0xabcdef10 + i)

/** A transfer. No two have the same amount, so the amount names it. */
export interface Payment {
  readonly to: number
  readonly amount: number
}

export const makeExchange = Effect.fnUntraced(function* (random: Choices, nodeCount = 1) {
  const chain = new SimulatedChain().mine(1)
  const nodes = yield* Effect.replicateEffect(simulatedNode(chain), nodeCount)
  const files = { runtime: yield* databaseFile, program: yield* databaseFile }
  const outer = yield* Effect.scope
  const listed = new Set(CUSTOMERS)
  /** The payments of each canonical block, and the amounts that went to a customer of that time. */
  const [mined, deposits] = [new Map<number, ReadonlyArray<Payment>>(), new Set<number>()]
  /** The amounts for which `apply` fails, and each call of the action as a positive or negative amount. */
  const [failing, calls] = [new Set<number>(), [] as Array<number>]
  let [lastAmount, firstBlock] = [0, 1]

  let accepted = TOKENS

  const credit = () =>
    Action.whileStanding({
      name: "credit",
      confirmations: 0,
      on: evmDeposits({ network: "eth", list: "customers", tokens: accepted.map(addressOf), coin: false }),
      retry: { maxAttempts: 1 },
      apply: async ({
        em,
        event: {
          matchId,
          payload: { payment, block },
        },
      }) => {
        const amount = Number(payment.amount)
        if (failing.has(amount)) throw new Error("the account is locked")
        calls.push(amount)
        em.create(Deposit, {
          match: matchId,
          payment: payment.id,
          block: block.number,
          hash: block.hash,
          address: payment.to,
          asset: payment.asset!,
          amount,
        })
      },
      revert: async ({ em, event }) => {
        calls.push(-Number(event.payload.payment.amount))
        em.remove(await em.findOneOrFail(Deposit, event.matchId))
      },
    })

  const open = Effect.gen(function* () {
    const orm = yield* wait(() => MikroORM.init({ dbName: files.program, entities: [Deposit] }))
    yield* Effect.addFinalizer(() => wait(() => orm.close()))
    yield* wait(() => orm.schema.update({ safe: true }))
    const urls = nodes.map(({ url }) => url)
    const config = {
      chain_id: 1,
      urls,
      start: firstBlock,
      confirmations: 0,
      abi_services: false,
      audit: false,
      poll_interval_ms: 20,
    }
    const runtime = yield* startRuntime({
      path: files.runtime,
      eventStore: Layer.orDie(EventStore.layer(orm)),
      plugins: [evmRpc],
      actions: [credit()],
      resources: {
        networks: [{ id: "eth", module: "evm-rpc", config }],
        lists: [{ id: "customers", values: [...listed].map(addressOf) }],
      },
    })
    yield* releaseNewDatabase(runtime)
    return {
      orm,
      runtime,
      url: yield* serveRuntime(runtime),
      resources: resourcesOf(runtime),
      actions: Context.get(runtime, Actions),
    }
  })
  let scope = yield* Scope.fork(outer)
  const server = yield* Scope.provide(open, scope)

  const paymentTo = (to = [...listed][random.between(0, listed.size - 1)]!): Payment => {
    const amount = ++lastAmount
    if (listed.has(to)) deposits.add(amount)
    return { to, amount }
  }
  const mine = (...payments: ReadonlyArray<Payment>) => {
    const logs = payments.map(({ to, amount }) => transfer(TOKENS[amount % 2]!, PAYER, to, amount))
    const transactions = logs.map(({ address, data }) => ({ to: address, hash: `0x${hash("sha256", data)}` }))
    mined.set(chain.mine(1, logs, transactions).head.number, payments)
  }
  /** Replaces the newest blocks with more empty ones, and returns the payments that it has dropped. */
  const fork = (depth: number): ReadonlyArray<Payment> =>
    chain.reorg(depth, { length: depth + 1 }).flatMap(({ number }) => {
      const dropped = mined.get(number) ?? []
      mined.delete(number)
      return dropped
    })
  const settled = Effect.gen(function* () {
    yield* waitForCheckpoint(server.runtime, "eth", chain.head.number)
    const unfinished = Effect.map(server.actions.list({ limit: 500 }), ({ deliveries }) =>
      deliveries.filter(({ state }) => state === "waiting" || state === "running"),
    )
    yield* waitFor("the action is idle", unfinished, ({ length }) => length === 0)
  })
  const anyPayment = () => paymentTo([STRANGER, ...CUSTOMERS][random.between(0, CUSTOMERS.length)])
  const mineSome = (blocks: number) => {
    for (let i = 0; i < blocks; i++) mine(paymentTo(), ...Array.from({ length: random.between(0, 2) }, anyPayment))
  }
  const rows = wait(() => server.orm.em.fork().findAll(Deposit))

  return {
    chain,
    nodes,
    files,
    server,
    failing,
    calls,
    paymentTo,
    mine,
    fork,
    settled,
    rows,
    /** Pays, forks, mines some dropped payments again, and retires an address that is paid before and after that. */
    traffic: Effect.gen(function* () {
      mineSome(3)
      yield* settled
      const retired = paymentTo()
      mine(...fork(random.between(1, 3)).filter(() => random.chance(0.6)))
      if (random.chance(0.5)) yield* settled
      mine(retired)
      yield* server.resources.changeList("customers", { remove: [addressOf(retired.to)], afterHead: true })
      listed.delete(retired.to)
      yield* settled
      mine(paymentTo(retired.to))
      mineSome(random.between(1, 3))
      yield* settled
    }),
    whileStopped: Effect.fnUntraced(function* (change: () => void) {
      yield* Scope.close(scope, Exit.void)
      change()
      scope = yield* Scope.fork(outer)
      Object.assign(server, yield* Scope.provide(open, scope))
      yield* settled
    }),
    /** Lets the next start accept another token than all that were paid, so that today's reading finds no credit. */
    editMonitor: () => void (accepted = [OTHER_TOKEN]),
    /** Removes a credit from the table, as its owner would. */
    undo: (match: string) => wait(() => server.orm.em.fork().nativeDelete(Deposit, { match })),
    /** Gives the next start a new database, whose network begins at the head. */
    loseRuntime: () => {
      files.runtime += ".new"
      firstBlock = chain.mine(1).head.number
    },
    assertRight: Effect.gen(function* () {
      const owed = [...mined.values()].flat().filter(({ amount }) => deposits.has(amount))
      assert.sameMembers(
        (yield* rows).map(({ amount }) => amount),
        owed.map(({ amount }) => amount),
      )
    }),
  }
})

export type Exchange = Effect.Success<ReturnType<typeof makeExchange>>
