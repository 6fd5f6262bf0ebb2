import { globSync, readFileSync, statSync } from "node:fs"
import { join } from "node:path"
import { inspect } from "node:util"
import { gunzipSync } from "node:zlib"
import { assert, describe, it } from "@effect/vitest"
import { Config, Context, Effect, Layer, Redacted } from "effect"
import { defineSink, faults, layerPostgres, layerSqlite } from "../../../../core/index.ts"
import webhook from "../../../../plugins/sinks/webhook/index.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import { GraphqlServer } from "../../../../server/index.ts"
import { startNode } from "../../../released/chain.ts"
import { freePort } from "../../../support/free-port.ts"
import { graphqlData } from "../../../support/graphql.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { BIN, launchNode, temporaryFolder } from "../../../support/process.ts"
import { respond, startReceiver } from "../../../support/receiver.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { waitFor } from "../../../support/wait.ts"
import { SECRET } from "../../runtime/cluster/harness.ts"
import {
  blocks,
  CHAIN,
  delivery,
  network,
  refusalOf,
  resources,
  shop,
  start,
  transfers,
  type Variables,
} from "./program.ts"

const postgres = postgresServer()

const SECRETS = {
  node: "nodeKey7qXw93LmzR",
  path: "hookPath4Tn82vQpK",
  token: "bearerToken6Hs05yWdB",
  signing: btoa("signing key of thirty-two bytes!"),
}

const assertNoSecret = (place: string, text: string) => {
  for (const [name, secret] of Object.entries(SECRETS))
    assert.isFalse(text.includes(secret), `${place} has the ${name}`)
}

const runCommand = Effect.fnUntraced(function* (cwd: string, args: ReadonlyArray<string>, env: Variables = {}) {
  const { ended, output } = yield* launchNode([BIN, ...args], { cwd, env })
  assert.strictEqual(yield* ended, 0, output.stderr)
  return output.stdout + output.stderr
})

const readUnpacked = (path: string): string => {
  const bytes = readFileSync(path)
  const isGzip = bytes[0] === 0x1f && bytes[1] === 0x8b
  return (isGzip ? gunzipSync(bytes) : bytes).toString("latin1")
}

describeEachDatabase("a secret from Config or Redacted", (database) => {
  it.live("is in no database file, backup, export, GraphQL answer, log or error", () =>
    Effect.gen(function* () {
      const folder = yield* temporaryFolder
      const node = yield* startNode(blocks(1))
      const receiver = yield* startReceiver()
      // The receiver quotes all that it was sent: first in a refusal, and then in an error that is retried.
      const quote = [SECRETS.path, SECRETS.token].join(" ")
      receiver.next(respond(400, { body: quote }), respond(500, { body: quote }))
      const signed = defineSink({
        ...shop,
        module: webhook,
        config: {
          url: Config.String("SHOP_URL"),
          headers: { authorization: Redacted.make(`Bearer ${SECRETS.token}`) },
          signing_secrets: [Config.Redacted("SIGNING_SECRET")],
        },
      })
      const variables = {
        RPC_URL: `${node.url}/${SECRETS.node}`,
        SHOP_URL: `${receiver.origin}/${SECRETS.path}`,
        SIGNING_SECRET: `whsec_${SECRETS.signing}`,
      }
      const file = join(folder, "watch.db")
      const address = database === "SQLite" ? `sqlite:${file}` : yield* postgres.database
      const storage = database === "SQLite" ? layerSqlite({ path: file }) : layerPostgres({ url: address })
      const options = { resources: { ...resources, sinks: [signed] } }
      const runtime = yield* start({ storage, ...options }, variables)
      const server = GraphqlServer.layer({ host: "127.0.0.1", port: 0, token: null })
      const { url } = Context.get(yield* Effect.provideContext(Layer.build(server), runtime.services), GraphqlServer)

      node.setChain(blocks(2))
      const { path, headers } = yield* delivery(receiver, 2)
      assert.strictEqual(path, `/${SECRETS.path}`)
      assert.strictEqual(headers["authorization"], `Bearer ${SECRETS.token}`)
      assert.property(headers, "webhook-signature")

      assertNoSecret("a refused put", inspect(yield* Effect.flip(runtime.resources.putSink(signed)), { depth: 10 }))
      const malformed = { ...variables, RPC_URL: SECRETS.node, SHOP_URL: SECRETS.path, SIGNING_SECRET: SECRETS.signing }
      assertNoSecret("a refused start", inspect(yield* refusalOf(options, malformed), { depth: 10 }))

      const query = `{
        networks { config error }
        sinks { config error }
        deadLetters { edges { node { reason } } }
        auditLog { edges { node { operation arguments error } } }
      }`
      const answer = JSON.stringify(yield* Effect.promise(() => graphqlData(url, query)))
      assert.include(answer, "HTTP 400")
      assert.include(answer, "putSink")
      assertNoSecret("GraphQL's answer", answer)
      assertNoSecret("the faults", JSON.stringify(yield* Effect.provideContext(faults, runtime.services)))

      assertNoSecret("export", yield* runCommand(folder, ["export", "exported", "--url", url]))
      assertNoSecret(
        "backup",
        yield* runCommand(folder, ["backup", "backup.db"], { BLOCKWATCHER_DATABASE_URL: address }),
      )
      const files = globSync(join(folder, "**")).filter((file) => statSync(file).isFile())
      for (const written of files) assertNoSecret(written, readUnpacked(written))
      assert.include(readUnpacked(join(folder, "backup.db")), "env:SINK_SHOP__SIGNING_SECRETS_0")
      assert.include(
        files
          .filter((file) => file.includes("exported"))
          .map(readUnpacked)
          .join(),
        "env:SINK_SHOP__URL",
      )

      yield* runtime.stop
      assert.include(runtime.log.join(), "HTTP 400")
      assertNoSecret("the log", runtime.log.join())
    }),
  )
})

describe("a cluster", () => {
  const setUp = Effect.gen(function* () {
    const node = yield* startNode(blocks(1))
    const receiver = yield* startReceiver()
    const url = yield* postgres.database
    const variables = { RPC_URL: `${node.url}/${SECRETS.node}`, SHOP_URL: `${receiver.origin}/${SECRETS.path}` }
    const startServer = Effect.fnUntraced(function* (options: Parameters<typeof start>[0], own: Variables) {
      const cluster = { address: `127.0.0.1:${yield* Effect.promise(freePort)}`, secret: SECRET }
      return yield* start({ storage: layerPostgres({ url }), cluster, ...options }, own)
    })
    /** Mines up to this block, and waits for its transfer. */
    const delivers = Effect.fnUntraced(function* (block: number) {
      node.setChain(blocks(block))
      assert.strictEqual((yield* delivery(receiver, block)).path, `/${SECRETS.path}`)
    })
    return { variables, startServer, delivers }
  })

  it.live("fails over between two servers of one program", () =>
    Effect.gen(function* () {
      const { variables, startServer, delivers } = yield* setUp
      const first = yield* startServer({ resources }, variables)
      yield* delivers(1)
      const second = yield* startServer({ resources }, variables)
      yield* first.stop
      yield* delivers(2)
      yield* startServer({ resources }, variables)
      yield* second.stop
      yield* delivers(3)
    }),
  )

  const oldRelease = {
    plugins: [evmRpc, webhook],
    resources: {
      networks: [{ id: network.id, module: "evm-rpc", config: { ...CHAIN, url: "env:RPC_URL" } }],
      sinks: [{ ...shop, config: { url: "env:SHOP_URL" } }],
      monitors: [transfers],
    },
  }

  it.live("keeps delivering in a deploy from env: to Config, if the old servers have the new variables", () =>
    Effect.gen(function* () {
      const { variables, startServer, delivers } = yield* setUp
      const both = { ...variables, NETWORK_LOCAL__URL: variables.RPC_URL, SINK_SHOP__URL: variables.SHOP_URL }
      const old = yield* startServer(oldRelease, both)
      yield* delivers(1)
      // The new server has stored its references, and the old one runs them alone.
      yield* (yield* startServer({ resources }, variables)).stop
      yield* waitFor("it has them", old.resources.sinks, ([sink]) => sink?.config["url"] === "env:SINK_SHOP__URL")
      yield* delivers(2)
      // An old server restarts and stores its references again, and the new one runs those alone.
      yield* startServer({ resources }, variables)
      yield* old.stop
      yield* (yield* startServer(oldRelease, both)).stop
      yield* delivers(3)
    }),
  )

  it.live("names the variable that an old server lacks in such a deploy, and loses nothing", () =>
    Effect.gen(function* () {
      const { variables, startServer, delivers } = yield* setUp
      const old = yield* startServer(oldRelease, variables)
      yield* delivers(1)
      yield* (yield* startServer({ resources }, variables)).stop
      const namesVariable = (error?: string | null) => error?.includes("NETWORK_LOCAL__URL is not set") === true
      yield* waitFor("it says so", old.resources.networks, ([local]) => namesVariable(local?.error))

      yield* startServer({ resources }, variables)
      yield* old.stop
      yield* delivers(2)
    }),
  )
})
