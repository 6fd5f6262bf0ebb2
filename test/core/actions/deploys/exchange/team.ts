/* Deploys the releases of program.ts to one PostgreSQL database, beside a simulated chain and a bank. */
import { join } from "node:path"
import { assert } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Logger, Scope } from "effect"
import { Actions, EventStore } from "../../../../../core/index.ts"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { transfer } from "../../../../../server/devnet/simulated/transfer.ts"
import { commandsIn, faultsIn, runPrinted, serveRuntime } from "../../../../support/advice.ts"
import { waitForCheckpoint } from "../../../../support/network.ts"
import { launchNode, temporaryFolder } from "../../../../support/process.ts"
import { wait, waitFor } from "../../../../support/wait.ts"
import { Withdrawal } from "../release.ts"
import { CUSTOMER, layerOf, type Release, type Token, TOKENS } from "./program.ts"

export const startTeam = Effect.fnUntraced(function* (databaseUrl: string) {
  const chain = new SimulatedChain({ chainId: 31337 }).mine(1)
  const urls = { databaseUrl, nodeUrl: (yield* simulatedNode(chain)).url }
  /** The orders that the bank has carried out, such as "payout 3". */
  const orders: Array<string> = []
  const bank = async (order: string) => void orders.push(order)

  /** Starts a release in the test's process. */
  const start = Effect.fnUntraced(function* (release: Release) {
    const scope = yield* Scope.fork(yield* Effect.scope)
    /** The logged warnings about actions. */
    const warnings: Array<string> = []
    const logger = Logger.make(({ logLevel, message }) => {
      if (logLevel === "Warn" && String(message).startsWith("action ")) warnings.push(String(message))
    })
    const layer = Layer.provide(layerOf({ ...urls, bank }, release), Logger.layer([logger]))
    const runtime = yield* Layer.buildWithScope(layer, scope)
    const actions = Context.get(runtime, Actions)
    const connection = Context.get(runtime, EventStore).orm.em.getConnection()
    const sql = (text: string) => wait(() => connection.execute<Array<Record<string, unknown>>>(text))
    const untilIdle = waitFor(
      "no delivery is left to run",
      sql("select action from blockwatcher_action_deliveries where state in ('waiting', 'running')"),
      ({ length }) => length === 0,
    )
    const untilRead = Effect.suspend(() => waitForCheckpoint(runtime, "eth", chain.head.number))
    return {
      runtime,
      actions,
      warnings,
      sql,
      untilIdle,
      untilRead,
      stop: Scope.close(scope, Exit.void),
      withdraw: (...amounts: ReadonlyArray<number>) =>
        Effect.forEach(amounts, (amount) => actions.emit(Withdrawal, amount)),
      faults: Effect.map(faultsIn(runtime), (all) => all.filter(({ kind }) => kind === "action")),
      /** The sum of all credits, once the chain is read and all deliveries have run. */
      balance: untilRead.pipe(
        Effect.andThen(untilIdle),
        Effect.andThen(sql("select coalesce(sum(cast(amount as integer)), 0) as sum from credits")),
        Effect.map(([row]) => Number(row!["sum"])),
      ),
      /** Makes the deliveries an hour older, and every action that no process renews overdue. */
      passHour: Effect.andThen(
        sql(`update blockwatcher_action_deliveries
          set due = due - 3600000, created_at = created_at - 3600000, lease_until = lease_until - 3600000`),
        sql("update blockwatcher_known_actions set known_until = 0 where action not like 'process %'"),
      ),
      /** Runs the commands that a text quotes, and those that they print in turn. */
      follow: Effect.fnUntraced(function* (advice: string) {
        const url = yield* serveRuntime(runtime)
        for (const command of commandsIn(advice)) {
          // By default, reconcile waits a minute before it reports a difference.
          const { output } = yield* runPrinted(url, command.includes(" reconcile ") ? `${command} --grace 0` : command)
          for (const [printed] of output.matchAll(/(?<=^ *)blockwatcher .+$/gm)) {
            const result = yield* runPrinted(url, printed)
            assert.strictEqual(result.code, 0, result.output)
          }
        }
      }, Effect.scoped),
    }
  })

  /** Starts a release in a process of its own, whose bank never answers. */
  const launch = Effect.fnUntraced(function* (release: Release) {
    const argv = [join(import.meta.dirname, "program.ts"), JSON.stringify({ ...urls, release })]
    const process = yield* launchNode(argv, { cwd: yield* temporaryFolder, env: {} })
    const untilPrinted = (line: string) => process.waitUntil(line, () => process.output.stdout.includes(line))
    yield* untilPrinted("has started")
    return { kill: process.kill, untilPrinted }
  })

  return {
    chain,
    orders,
    start,
    launch,
    /** The message with which the start of a release is refused. */
    refusalOf: (release: Release) => Effect.map(Effect.flip(start(release)), ({ message }) => message),
    /** Mines a block with a deposit, and returns its number. */
    deposit: (token: Token, amount: number) =>
      chain.mine(1, [transfer(TOKENS[token], 2, CUSTOMER, amount)]).head.number,
  }
})
