import { Context, Effect, Latch, Redacted, Result } from "effect"
import { backgroundJob } from "../../plugin/background-job.ts"
import { Signal } from "../../base/signal.ts"
import { CHECK_SECRETS_EVERY } from "../../definitions/sinks/secret-files.ts"
import { isSecretReference, Secrets } from "../../plugin/secrets.ts"
import { ServerCount } from "../../plugin/contract/sink.ts"
import { Storage } from "../../storage/storage.ts"
import { Placement } from "./advice.ts"
import { Cluster } from "./cluster.ts"
import { makeDeadServerCheck } from "./dead-servers.ts"
import { makeLeader } from "./leader.ts"
import { makeServerHolder, serverOf, watchLeases } from "./leases.ts"
import { makeLocalServer, Parts } from "./local-server.ts"
import { keepRegistered } from "./membership.ts"
import { GetReport } from "./messages.ts"
import { exposeMetrics } from "./metrics.ts"
import { answerMoves } from "./moves.ts"
import { listServers, liveServers, makeOperations } from "./operations.ts"
import { checkSecret, type ClusterOptions, parseAddress, parseListen, refusedOption } from "./options.ts"
import { makeRemoteServers } from "./remote-servers.ts"
import { makeTransport } from "./transport.ts"

/** How long the start waits to learn about the other servers. */
const JOIN_WAIT = "1 second"

const valid = <A>(option: keyof ClusterOptions, result: Result.Result<A, string>) =>
  Effect.fromResult(Result.mapError(result, (expected) => refusedOption(option, expected)))

/**
 * Reads the cluster's secret, and returns a function that gives its current value. A secret in a file is read again
 * until the scope closes, and a new one applies to new connections.
 */
const followSecret = Effect.fnUntraced(function* (setting: ClusterOptions["secret"]) {
  const secrets = yield* Secrets
  const text = typeof setting === "string" ? setting : Redacted.value(setting)
  const read = (isSecretReference(text) ? secrets.resolve(text) : Effect.succeed(Redacted.make(text))).pipe(
    Effect.mapError(({ message }) => refusedOption("", message)),
    Effect.flatMap((secret) => valid("secret", checkSecret(secret))),
  )
  let current = yield* read
  const reload = Effect.map(read, (secret) => {
    current = secret
  })
  if (text.startsWith("file:")) {
    yield* Effect.forkScoped(backgroundJob("read the cluster's secret", reload, { before: CHECK_SECRETS_EVERY }))
  }
  return () => current
})

/** Makes this runtime a member of its database's cluster until the scope closes. */
export const join = Effect.fnUntraced(function* ({ address, listen = address, secret }: ClusterOptions) {
  const { cluster: storage } = yield* Storage
  if (storage === undefined) {
    return yield* refusedOption("", "its servers must share a PostgreSQL database; use layerPostgres")
  }
  const advertised = yield* valid("address", parseAddress(address))
  const listenAt = yield* valid("listen", parseListen(listen))
  const holder = makeServerHolder(address)
  const leasesRead = new Signal()

  const transport = yield* makeTransport(address, listenAt, yield* followSecret(secret))
  const leases = yield* watchLeases(storage, holder, leasesRead.notify)
  const remotes = yield* makeRemoteServers(address, transport, leases.refreshSoon)
  const self = yield* makeLocalServer(holder, leases, remotes)
  const parts = { self, remotes, leases, transport }
  const [lead, checkDeadServers] = yield* Effect.all([makeLeader, makeDeadServerCheck, answerMoves]).pipe(
    Effect.provideService(Parts, parts),
  )
  yield* transport.on(GetReport, () => Effect.sync(self.report))
  yield* exposeMetrics(address, () => listServers(parts))

  let registered: ReadonlyArray<string> = []
  // Owners are followed even if they are not registered.
  const trackRemotes = Effect.suspend(() => {
    const owners = [...leases.rows().values()].flatMap((row) => serverOf(row.holder) ?? [])
    return remotes.track(new Set([...registered, ...owners]))
  })
  const isRegistered = yield* Latch.make()
  yield* keepRegistered(storage, advertised, (addresses) => {
    registered = addresses
    return Effect.asVoid(Effect.andThen(trackRemotes, isRegistered.open))
  }).pipe(Effect.forkScoped)

  const place = Effect.all([Effect.sync(self.update), trackRemotes, checkDeadServers, lead], { discard: true })
  yield* Effect.forkScoped(backgroundJob("place the networks", place, { before: () => leasesRead.wait() }))

  yield* isRegistered.await.pipe(
    Effect.flatMap(() => Effect.forEach(registered, remotes.refresh, { concurrency: "unbounded" })),
    Effect.timeoutOption(JOIN_WAIT),
  )
  yield* leases.refresh
  yield* Effect.logInfo(`joined the cluster as ${address}`)
  return Context.make(Cluster, makeOperations(parts)).pipe(
    Context.add(Placement, { holder, presence: leases.presence, register: self.register }),
    Context.add(ServerCount, () => liveServers(parts)),
  )
})
