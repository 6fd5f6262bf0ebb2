import { join } from "node:path"
import { Effect, Exit, Scope, Semaphore } from "effect"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../server/devnet/simulated/node.ts"
import { TRANSFER } from "../../../server/devnet/simulated/transfer.ts"
import { freePort } from "../../support/free-port.ts"
import { graphql, graphqlData } from "../../support/graphql.ts"
import { Client, postgres, POSTGRES_PASSWORD } from "../../support/postgres.ts"
import { startServe } from "../../support/process.ts"
import { startReceiver } from "../../support/receiver.ts"
import { waitFor } from "../../support/wait.ts"
import { PUT_NETWORK, PUT_SINK } from "../pipeline.ts"
import { AUDIT } from "./audit.ts"
import { startLink } from "./link.ts"

/** The header that names the server in each of its webhook requests. */
export const SENDER = "x-server"

export const PUT_MONITOR = `mutation ($input: MonitorInput!) { putMonitor(input: $input) { id } }`

export const monitorOf = (id: string, network: string, sinks: ReadonlyArray<string>) => ({
  id,
  network,
  selector: { kind: "event", event: TRANSFER },
  sinks,
})

type Variables = Readonly<Record<string, unknown>>

/** Servers on one PostgreSQL. Connections to a server, and from it to the database, pass through links that can be cut. */
export const deploy = Effect.fnUntraced(function* (size: number) {
  const scope = yield* Effect.scope
  const database = yield* postgres
  const client = new Client({ connectionString: yield* Effect.promise(() => database.database("rows")) })
  yield* Effect.acquireRelease(
    Effect.promise(() => client.connect()),
    () => Effect.promise(() => client.end()),
  )
  const turn = yield* Semaphore.make(1)
  const sql = <Row>(statement: string) =>
    turn.withPermit(Effect.promise(async () => (await client.query(statement)).rows as ReadonlyArray<Row>))
  const chain = new SimulatedChain()
  const node = yield* simulatedNode(chain)
  const receiver = yield* startReceiver()
  const outputs = new Map<string, { readonly stdout: string; readonly stderr: string }>()
  let started = 0

  /** @param port that of an earlier server's address, to restart it */
  const startServer = Effect.fnUntraced(function* (port?: number) {
    const name = `server${++started}`
    const own = yield* Scope.fork(scope)
    yield* sql(`create role ${name} superuser login password '${POSTGRES_PASSWORD}'`)
    const listen = yield* Effect.promise(freePort)
    const fromPeers = yield* Scope.provide(startLink(listen, port ?? (yield* Effect.promise(freePort))), own)
    const toDatabase = yield* Scope.provide(startLink(database.port), own)
    const address = `127.0.0.1:${fromPeers.port}`
    const server = yield* startServe(
      {
        DATABASE_URL: `postgres://${name}:${POSTGRES_PASSWORD}@127.0.0.1:${toDatabase.port}/rows`,
        CLUSTER_ADDRESS: address,
        CLUSTER_LISTEN: `127.0.0.1:${listen}`,
        CLUSTER_SECRET: "a secret that all servers of this test share",
      },
      {
        program: join(import.meta.dirname, "program.ts"),
        env: { NAME: name, [`ONLY_${name}`]: "set", ACTION_URL: `${receiver.origin}/action/${name}` },
      },
    ).pipe(
      // On an overloaded machine, the first connection to the database can time out. A process manager would try again too.
      Effect.catchDefect((defect) => (String(defect).includes("timeout") ? Effect.fail(defect) : Effect.die(defect))),
      Effect.retry({ times: 3 }),
      Scope.provide(own),
    )
    outputs.set(name, server.output)
    const ask = (query: string, variables?: Variables) =>
      Effect.promise(() => graphqlData(server.url, query, variables))
    return {
      ...server,
      name,
      address,
      fromPeers,
      toDatabase,
      /** Kills the process if it still runs, and closes its links. */
      remove: Scope.close(own, Exit.void),
      ask,
      errorOf: (query: string, variables?: Variables) =>
        Effect.promise(async () => (await graphql(server.url, query, variables)).errors[0]),
      /** Repeats a query, which leaves out what a server does not report in time. */
      until: (query: string, isRight: (data: any) => boolean) => waitFor(query, ask(query), isRight),
    }
  })

  const servers = yield* Effect.replicateEffect(startServer(), size, { concurrency: "unbounded" })
  yield* sql(AUDIT)

  const sinkOf = (id: string, headers = { [SENDER]: "env:NAME" }) => ({
    id,
    module: "webhook",
    // Short enough for the shortest lease.
    config: { url: `${receiver.origin}/${id}`, timeout_ms: 7_000, headers },
    retry: { maxAttempts: 1_000, initialBackoffMs: 10, maxBackoffMs: 100 },
  })

  /** Adds a network with a monitor and a sink of the same id. Each put goes to another server. */
  const watch = Effect.fnUntraced(function* (id: string) {
    const config = { chain_id: 1, urls: [node.url], confirmations: 0, start: 1, poll_interval_ms: 400 }
    yield* servers[0]!.ask(PUT_NETWORK, { input: { id, module: "evm-rpc", config } })
    yield* servers[1]!.ask(PUT_SINK, { input: sinkOf(id) })
    yield* servers[2]!.ask(PUT_MONITOR, { input: monitorOf(id, id, [id]) })
  })

  const printLogs = () => {
    for (const [name, { stdout, stderr }] of outputs) console.info(`${name}:\n${stdout}${stderr}`)
  }

  return { chain, receiver, servers, sql, startServer, sinkOf, watch, printLogs }
})

export type Deployment = Effect.Success<ReturnType<typeof deploy>>
export type Member = Deployment["servers"][number]
