/* A deposit service with two ledgers that book whatever they get: an action's table, and a sink's rows. */
import { copyFileSync, utimesSync, writeFileSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert } from "@effect/vitest"
import { defineEntity, type MikroORM, p } from "@mikro-orm/core"
import { MikroORM as PostgresORM } from "@mikro-orm/postgresql"
import { MikroORM as SqliteORM } from "@mikro-orm/sqlite"
import { Console, Context, Effect, Exit, Layer, Scope, Struct } from "effect"
import { Command } from "effect/cli"
import {
  Action,
  Actions,
  EventStore,
  functionSink,
  layerPostgres,
  layerSqlite,
  Storage,
} from "../../../../core/index.ts"
import { Permanent, type SourcePlugin, type TypedMonitor } from "../../../../core/plugin/index.ts"
import bitcoinRpc from "../../../../plugins/sources/bitcoin-rpc/index.ts"
import evmRpc, { evmDeposits, evmEvent } from "../../../../plugins/sources/evm-rpc/index.ts"
import solanaRpc from "../../../../plugins/sources/solana-rpc/index.ts"
import { loadCommands } from "../../../../server/cli/commands.ts"
import type { Report, Request } from "../../../../server/cli/commands/reconcile/report.ts"
import { reconcileLedger } from "../../../../server/cli/commands/reconcile/run.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../../../server/devnet/simulated/transfer.ts"
import { serveRuntime } from "../../../support/advice.ts"
import { releaseNewDatabase } from "../../../support/hold.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { temporaryFolder } from "../../../support/process.ts"
import { resourcesOf, runOver } from "../../../support/runtime.ts"
import { waitFor } from "../../../support/wait.ts"

const Credit = defineEntity({
  name: "Credit",
  properties: {
    pk: p.integer().primary(),
    id: p.text(),
    block: p.integer(),
    hash: p.text(),
    address: p.text(),
    amount: p.text(),
  },
})

const rowOf = (matchId: string, event: any) => ({
  id: String(event.payment?.id ?? matchId),
  block: Number(event.block.number),
  hash: String(event.block.hash),
  address: String((event.payment ?? event.args ?? event).to ?? event.owner),
  amount: String(event.payment?.amount ?? (event.args ?? event).value),
})

export type Row = ReturnType<typeof rowOf>

/** Runs a command in this process, and returns its output and its failure. */
export const runCommand = Effect.fnUntraced(function* (line: string) {
  const args = line.split(" ").slice(1)
  const lines: Array<string> = []
  const command = yield* Effect.promise(() => loadCommands(args))
  const failure = yield* Command.runWith(command, { version: "0" })(args).pipe(
    Effect.match({ onSuccess: () => null, onFailure: ({ message }) => message }),
    Effect.provideService(Console.Console, { ...console, log: (text) => void lines.push(text), error: () => {} }),
    Effect.provide(NodeServices.layer),
  )
  return { output: lines.join("\n"), failure }
})

export const brief = ({ findings }: Report) => findings.map(({ kind, cause, amount }) => `${kind} ${cause} ${amount}`)

export interface Deployment {
  readonly on: ReadonlyArray<TypedMonitor>
  /** The monitors of another action and another sink, which book nothing. */
  readonly others?: ReadonlyArray<TypedMonitor>
  readonly name?: string
  readonly formerly?: ReadonlyArray<string>
  /** Whether the process leaves all deliveries waiting. */
  readonly isIdle?: boolean
  readonly withoutCredit?: boolean
  /** Whether the action is an `Action.make`, which only credits. */
  readonly isPlain?: boolean
  readonly listed?: ReadonlyArray<string>
  /** The lists besides that of the customers. */
  readonly lists?: ReadonlyArray<{ readonly id: string; readonly values: ReadonlyArray<string> }>
  /** The name of the runtime's SQLite file, or the URL of its PostgreSQL. */
  readonly database?: string
  /** The URL of the program's PostgreSQL. By default its table is in a SQLite file. */
  readonly programDatabase?: string
  readonly config?: object
  readonly confirmations?: number
  readonly journalDepth?: number
  /** Whether matches are pruned as soon as they leave the journal. */
  readonly prunes?: boolean
  /** A source that takes the place of the built-in ones. */
  readonly plugin?: SourcePlugin<any, any>
}

export const makeService = Effect.fnUntraced(function* (
  module: string,
  base: object,
  customers: ReadonlyArray<string>,
  head: () => number,
) {
  const folder = yield* temporaryFolder
  const received = new Map<string, Row>()
  /** The amounts that both ledgers refuse, and those for which a second action has run. */
  const [refused, notified] = [new Set<string>(), [] as Array<string>]
  const sinkRows = () => [...new Map(received.values().map((row) => [row.id, row])).values()]

  const start = Effect.fnUntraced(function* ({
    on,
    others,
    name = "credit",
    formerly,
    isIdle,
    withoutCredit,
    isPlain,
    listed = customers,
    lists = [],
    database = "runtime",
    programDatabase,
    config,
    confirmations,
    journalDepth,
    prunes,
    plugin,
  }: Deployment) {
    const { network } = on[0]!
    const options = {
      entities: [Credit],
      schemaGenerator: { skipTables: [EventStore.tables] },
    }
    const openOrm = (): Promise<MikroORM> =>
      programDatabase === undefined
        ? SqliteORM.init({ dbName: `${folder}/program.db`, driverOptions: { timeout: 0 }, ...options })
        : PostgresORM.init({ clientUrl: programDatabase, ...options })
    const orm = yield* Effect.acquireRelease(Effect.promise(openOrm), (opened) => Effect.promise(() => opened.close()))
    yield* Effect.promise(() => orm.schema.update({ safe: true }))
    const credit = Action.whileStanding({
      name,
      on: [on[0]!, ...on.slice(1)],
      confirmations: confirmations ?? 0,
      ...(formerly !== undefined && { formerly }),
      retry: { maxAttempts: 1 },
      apply: async ({ em, event }) => {
        const row = rowOf(event.matchId, event.payload)
        if (refused.has(row.amount)) throw new Error("refused")
        em.create(Credit, row)
      },
      revert: async ({ em, event }) =>
        void em.remove(await em.findOneOrFail(Credit, { id: rowOf(event.matchId, event.payload).id })),
    })
    const plain = Action.make({
      name,
      on: [on[0]!, ...on.slice(1)],
      confirmations: 0,
      run: async ({ em, event }) => void em.create(Credit, rowOf(event.matchId, event.payload)),
    })
    const notify = Action.make({
      name: "notify",
      confirmations: 0,
      on: [on[0]!, ...on.slice(1)],
      run: async ({ event }) => void notified.push(event.id),
    })
    const otherActions = others
      ? [Action.make({ name: "other", confirmations: 0, on: [others[0]!, ...others.slice(1)], run: async () => {} })]
      : []
    const sink = functionSink({
      id: "ledger",
      on,
      ...(confirmations === undefined ? { confirmations: 0 } : { confirmations, buffer: "DURABLE" }),
      deliver: (event) => {
        if (event.type === "retracted") received.delete(event.match_id)
        if (event.type !== "match") return Effect.void
        const row = rowOf(event.id, event.event)
        if (refused.has(row.amount)) return Effect.fail(new Permanent({ reason: "refused" }))
        return Effect.sync(() => void received.set(event.id, row))
      },
    })
    const layer = database.startsWith("postgres")
      ? layerPostgres({ url: database })
      : layerSqlite({ path: `${folder}/${database}.db` })
    const storage = Context.get(yield* Layer.build(layer), Storage)
    const runtime = yield* runOver(storage, {
      plugins: plugin === undefined ? [evmRpc, bitcoinRpc, solanaRpc] : [plugin],
      actions: withoutCredit ? [notify] : [isPlain ? plain : credit, notify, ...otherActions],
      eventStore: EventStore.layer(orm).pipe(Layer.orDie),
      prune: true,
      settings: {
        ...(journalDepth !== undefined && { journalDepth }),
        ...(prunes && { feedRetention: 1, actionRetentionMs: 0 }),
        ...(isIdle && { actionConcurrency: 0 }),
      },
      resources: {
        networks: [{ id: network, module, config: { ...base, ...config } }],
        lists: [{ id: "customers", values: listed }, ...lists],
        sinks: [
          sink,
          ...(others ? [functionSink({ id: "other", on: others, confirmations: 0, deliver: () => Effect.void })] : []),
        ],
      },
    })
    yield* releaseNewDatabase(runtime)
    const url = yield* serveRuntime(runtime)
    const [actions, resources] = [Context.get(runtime, Actions), resourcesOf(runtime)]
    const settle = Effect.gen(function* () {
      yield* waitForCheckpoint(runtime, network, head())
      yield* waitFor("the sink has no backlog", storage.countBacklog({}), ({ undelivered }) => undelivered === 0)
      if (isIdle) return
      yield* waitFor("the action is done", actions.counts, (all) =>
        all.every(({ action, state }) => ![name, "notify"].includes(action) || !["waiting", "running"].includes(state)),
      )
    })
    const table = Effect.promise(async () =>
      (await orm.em.fork().findAll(Credit)).map((row) =>
        Struct.pick(row, ["id", "block", "hash", "address", "amount"]),
      ),
    )

    /** Compares the action's records, the action's table, or the sink's rows. */
    const check = Effect.fnUntraced(function* (
      what: "action" | "table" | "sink",
      more: Partial<Request> = {},
      edit: (rows: ReadonlyArray<Row>) => ReadonlyArray<Partial<Row>> = (all) => all,
    ) {
      const rows = what === "action" ? null : `${folder}/rows.json`
      if (rows !== null) {
        writeFileSync(rows, JSON.stringify(edit(what === "sink" ? sinkRows() : yield* table)))
        // The clock of a file system may be some ms behind.
        utimesSync(rows, new Date(), new Date(Date.now() + 1))
      }
      const ledger: Request["ledger"] = what === "sink" ? { kind: "sink", name: "ledger" } : { kind: "action", name }
      const request = {
        network,
        ledger,
        rows,
        range: { from: 1 },
        graceMs: 0,
        receipts: false,
        namesServer: true,
        ...more,
      }
      return yield* reconcileLedger({ url, token: null }, request)
    })

    /** Asserts that a ledger is reported as clean with every credit checked, and really holds these amounts. */
    const assertSound = Effect.fnUntraced(function* (
      what: "action" | "sink",
      amounts: ReadonlyArray<number>,
      more?: Partial<Request>,
    ) {
      const rows = what === "sink" ? sinkRows() : yield* table
      assert.sameMembers(
        rows.map(({ amount }) => Number(amount)),
        [...amounts],
        what,
      )
      for (const one of what === "sink" ? [what] : [what, "table" as const]) {
        const { clean, findings, unchecked, unread, totals } = yield* check(one, more)
        const expected = { clean: true, findings: [], unchecked: [], unread: [] }
        assert.deepStrictEqual({ clean, findings, unchecked, unread }, expected, one)
        for (const { chain, ledger, inFlight, setAside = 0 } of totals)
          assert.strictEqual(+chain, +ledger! + +inFlight + +setAside, one)
      }
    })

    /** Asserts the findings, runs the printed commands twice, and asserts that the ledger is then sound. */
    const assertMends = Effect.fnUntraced(function* (
      what: "action" | "sink",
      findings: ReadonlyArray<string>,
      amounts: ReadonlyArray<number>,
      more?: Partial<Request>,
    ) {
      const report = yield* check(what, more)
      assert.deepStrictEqual(brief(report), findings, JSON.stringify(report))
      assert.isFalse(report.clean)
      const commands = report.remedies.flatMap((remedy) => remedy.commands)
      for (const command of commands) {
        const { failure, output } = yield* runCommand(command)
        assert.isNull(failure, `${command}\n${output}`)
      }
      yield* settle
      yield* Effect.andThen(Effect.forEach(commands, runCommand), settle)
      yield* assertSound(what, amounts, more)
    })
    /** Removes a row from the action's table, as its owner would. */
    const undo = (id: string) => Effect.promise(() => orm.em.fork().nativeDelete(Credit, { id }))
    /** Adds a row to the action's table, as its owner would. */
    const enter = (row: Row) => Effect.promise(() => orm.em.fork().insert(Credit, row))
    yield* settle
    return { url, runtime, storage, resources, actions, settle, table, undo, enter, check, assertSound, assertMends }
  })

  const deploy = Effect.fnUntraced(function* (deployment: Deployment) {
    const scope = yield* Scope.fork(yield* Effect.scope)
    return { ...(yield* Scope.provide(start(deployment), scope)), close: Scope.close(scope, Exit.void) }
  })
  /** Copies a database while the service is stopped. */
  const copy = (from: string, to: string) => copyFileSync(`${folder}/${from}.db`, `${folder}/${to}.db`)
  return { deploy, copy, folder, refused, notified }
})

/** Their addresses have letters, so that events show them in mixed case, as on a real chain. */
export const [TOKEN, PAYER, ALICE, BOB] = [0xabcdef01, 0xabcdef02, 0xabcdef11, 0xabcdef04]

/** The monitors of a ledger with payments, or of one from before them. */
export const monitorsOf = (payments: boolean, network = "net", token = TOKEN): ReadonlyArray<TypedMonitor> =>
  payments
    ? evmDeposits({ network, list: "customers", tokens: [addressOf(token)], coin: false })
    : [
        evmEvent({
          id: `${network}-customers-tokens`,
          network,
          address: addressOf(token),
          event: TRANSFER,
          args: { to: { list: "customers" } },
        }),
      ]

export const makeEvmService = Effect.gen(function* () {
  const chain = new SimulatedChain()
  const node = yield* simulatedNode(chain)
  const config = {
    chain_id: chain.chainId,
    urls: [node.url],
    confirmations: 0,
    start: 1,
    poll_interval_ms: 20,
    abi_services: false,
    // It would repair the omissions that reconcile is to find.
    audit: false,
  }
  const service = yield* makeService("evm-rpc", config, [ALICE, BOB].map(addressOf), () => chain.head.number)
  /** Mines a block with these amounts. An amount always has the same transaction, so that it can be mined again. */
  const pay = (amounts: ReadonlyArray<number>, to = ALICE) =>
    chain.mine(
      1,
      amounts.map((amount, transaction) => ({ ...transfer(TOKEN, PAYER, to, amount), transaction })),
      amounts.map((amount) => ({ hash: `0x${`${amount}`.padStart(64, "0")}`, to: addressOf(TOKEN) })),
    )
  pay([1])
  return { ...service, chain, node, pay }
})

/** Leaves the record of a renamed ledger that release 0.12.0 has started without `formerly`, which is refused today. */
export const recordUndeclaredRename = (folder: string, action: string, monitor: string): void => {
  using database = new DatabaseSync(`${folder}/runtime.db`)
  database
    .prepare("insert into blockwatcher_known_actions (action, type, known_until) values (?, ?, 0)")
    .run(action, `match:${monitor}`)
}
