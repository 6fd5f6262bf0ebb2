import { Socket } from "node:net"
import type { ConnectionOptions } from "node:tls"
import { Effect, Redacted, Result, type Scope } from "effect"
import { Client, type ClientConfig } from "pg"
import { DatabaseUnusable } from "../open-error.ts"
import { onExpiry } from "../../base/shutdown.ts"
import { makeTrouble } from "../../plugin/trouble.ts"
import { databaseName, optionsForSchema, parseAddress, shownAddress, withHost } from "./address.ts"
import { QueryFailed, queryFailed } from "./error.ts"
import { ignoredSettings } from "./ignored-settings.ts"
import { chooseSchema, connectingTo, createSchema } from "./named-schema.ts"
import { directAddress, sharedBackend } from "./pooler.ts"
import { probeOptions } from "./session.ts"
import { sslMode, sslNegotiation, tlsOptions, withoutTlsParameters } from "./tls.ts"
import { isTlsFailure, unusable } from "./unusable.ts"

/** A server that accepts our login and gives each connection its own session. */
export interface Endpoint {
  readonly url: Redacted.Redacted
  /** The schema that holds the tables, or will hold them. */
  readonly schema: string
  /** The driver's client, bound to the address and its TLS settings. */
  readonly Client: new (options: ClientConfig) => Client
}

/** Makes sockets that are destroyed when the scope closes or a stop runs out of time. That fails every waiting statement. */
const makeSockets = Effect.gen(function* () {
  const open = new Set<Socket>()
  let isAborted = false
  const abort = () => {
    isAborted = true
    for (const socket of open) socket.destroy()
  }
  yield* Effect.addFinalizer(() => Effect.sync(abort))
  yield* onExpiry(abort)
  return (): Socket => {
    const socket = new Socket()
    open.add(socket.once("close", () => open.delete(socket)))
    // Not at once: connecting would revive the socket.
    if (isAborted) setImmediate(abort)
    return socket
  }
})

const connect = (Bound: Endpoint["Client"]): Effect.Effect<Client, QueryFailed, Scope.Scope> =>
  Effect.acquireRelease(
    // A connection's error also fails its statement, which reports it.
    Effect.try({ try: () => new Bound(probeOptions).on("error", () => {}), catch: queryFailed }),
    (client) => Effect.sync(() => void client.end()),
  ).pipe(Effect.tap((client) => ask(() => client.connect())))

const ask = <A>(work: () => Promise<A>) => Effect.tryPromise({ try: work, catch: queryFailed })

/** Logs that a setting is not obeyed, and shows that as a fault until the scope closes. */
const report = (setting: string, message: string) =>
  Effect.map(Effect.andThen(Effect.logWarning(message), makeTrouble({ setting })), (set) =>
    set("setting_ignored", message),
  )

/** Whether the other choice of TLS could succeed. PgBouncer refuses every login with 08P01. */
const dependsOnTls = (failed: QueryFailed): boolean =>
  isTlsFailure(failed) ||
  /^(28|08P01|ECONNRESET)/.test(failed.code) ||
  failed.reason.includes("terminated unexpectedly")

const bothFailed = (first: QueryFailed, second: QueryFailed): QueryFailed => {
  if (first.reason === second.reason || first.reason.includes("does not support SSL")) return second
  return new QueryFailed({ code: first.code, reason: `${first.reason}; then ${second.reason}`, cause: first.cause })
}

/** Logs in once, to find out whether TLS is used, to choose the schema, and to refuse a pooler that shares sessions. */
export const openEndpoint = Effect.fnUntraced(function* (
  url: Redacted.Redacted,
  { createsSchema = true } = {},
): Effect.fn.Return<Endpoint, DatabaseUnusable, Scope.Scope> {
  const text = Redacted.value(url)
  const refuse = (reason: string, advice: string, cause?: unknown) =>
    new DatabaseUnusable({ database: shownAddress(text), reason, advice, ...(cause === undefined ? {} : { cause }) })
  const address = parseAddress(text)
  if (address === null || databaseName(text) === "") {
    return yield* refuse(
      "its address names no database",
      "Write it as postgres://user:password@host:port/database, with special characters percent-encoded.",
    )
  }
  const mode = yield* sslMode(address)
  const readTls = (): ConnectionOptions | false => mode !== "disable" && tlsOptions(address, mode)
  let tls = yield* Effect.try({
    try: readTls,
    catch: (cause) =>
      refuse(queryFailed(cause).reason, "Check that sslrootcert, sslcert and sslkey name readable files.", cause),
  })
  const shared = {
    connectionString: withoutTlsParameters(withHost(text)),
    enableChannelBinding: address.searchParams.get("channel_binding") === "require",
    stream: yield* makeSockets,
  }

  let searchPath: string | undefined
  const logIn = (usesTls: boolean) => {
    let offersBinding = false
    class Bound extends Client {
      constructor(options: ClientConfig) {
        // Certificates are renewed while the process runs, and a file may be missing for a moment.
        if (usesTls) tls = Result.getOrElse(Result.try(readTls), () => tls)
        const sslnegotiation = usesTls && sslNegotiation(address!) === "direct" ? "direct" : "postgres"
        super({ ...options, ...shared, ssl: usesTls && tls, sslnegotiation })
        this.connection.once("authenticationSASL", ({ mechanisms }: { mechanisms: ReadonlyArray<string> }) => {
          offersBinding = mechanisms.includes("SCRAM-SHA-256-PLUS")
        })
        if (searchPath !== undefined) this.connect = connectingTo(searchPath, this)
      }
    }
    return Effect.map(connect(Bound), (client) => ({ client, Bound, offersBinding }))
  }

  const triesTlsFirst = mode !== "disable" && mode !== "allow"
  const { Bound, offersBinding, backend, choice } = yield* logIn(triesTlsFirst).pipe(
    Effect.catchIf(
      (failed) => (mode === "allow" || mode === "prefer") && dependsOnTls(failed),
      (first) => Effect.mapError(logIn(!triesTlsFirst), (second) => bothFailed(first, second)),
    ),
    Effect.bind("backend", (login) => sharedBackend(login.client, connect(login.Bound))),
    Effect.bind("choice", (login) => ask(() => chooseSchema(login.client, address))),
    Effect.tap((login) =>
      createsSchema && login.choice.isMissing && login.backend === null
        ? ask(() => createSchema(login.client, login.choice.schema))
        : Effect.void,
    ),
    Effect.scoped,
    Effect.mapError((failed) => unusable(text, failed)),
  )
  if (backend !== null) {
    return yield* refuse(
      "it is a connection pooler in transaction or statement mode, where LISTEN, locks and session settings do not work",
      `Use the direct address, probably ${directAddress(address, backend)}, or a pooler in session mode.`,
    )
  }
  const { schema, needsSearchPath, rival, passedOver, lookalike } = choice
  if (rival !== undefined) {
    return yield* refuse(
      `the URL names the schema "${schema}", which has no tables of blockwatcher, but the default schema "${rival}" has`,
      `To use the tables in "${rival}", remove the schema from the URL. To begin anew in "${schema}", write ${optionsForSchema(schema)} instead, and connect without a pooler.`,
    )
  }
  if (lookalike !== undefined) {
    return yield* refuse(
      `the schema "${schema}" does not exist, but "${lookalike}" holds an installation`,
      `To use that one, name it only as schema=${lookalike}, because options lowers capitals. For a new one, choose another name.`,
    )
  }
  if (needsSearchPath) searchPath = schema
  if (passedOver !== undefined)
    yield* Effect.logInfo(
      `the tables in the schema "${schema}" are used, as the URL says, not those in "${passedOver}"`,
    )
  for (const [setting, message] of ignoredSettings(address)) yield* report(setting, message)
  if (shared.enableChannelBinding && !offersBinding)
    yield* report("channel_binding", "channel_binding is not in effect: it needs TLS and a login by SCRAM-SHA-256-PLUS")
  return { url, schema, Client: Bound }
})
