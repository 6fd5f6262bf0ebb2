import { execFileSync } from "node:child_process"
import { writeFileSync } from "node:fs"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { assert, describe, it } from "@effect/vitest"
import { ConfigProvider, Context, Effect, Layer, Logger, Option, Redacted } from "effect"
import { readAddress } from "../../server/cli/client/address.ts"
import { banner } from "../../server/cli/commands/serve/run.ts"
import { readEnvironment } from "../../server/environment.ts"
import { GraphqlServer } from "../../server/http.ts"
import { graphql, webSocketClient } from "../support/graphql.ts"
import { temporaryFolder } from "../support/process.ts"
import { tickUntil } from "../support/test-clock.ts"
import { FakeEngine } from "./fake-engine.ts"

const withToken = (token: string) =>
  Effect.provide([
    ConfigProvider.layer(ConfigProvider.fromEnvRecord({ BLOCKWATCHER_API_TOKEN: token })),
    NodeFileSystem.layer,
  ])

const bearer = (token: string) => ({ authorization: `Bearer ${token}` })

const query = "subscription { matches { position } }"

describe("an API token in a file", () => {
  it.effect("must be readable at the start, and is read by commands too", () =>
    Effect.gen(function* () {
      const file = `${yield* temporaryFolder}/token`
      const { message } = yield* Effect.flip(readEnvironment().pipe(withToken(`file:${file}`)))
      assert.include(message, `the file ${file} cannot be read (ENOENT)`)
      writeFileSync(file, "first\n")
      const { token } = yield* readAddress(Option.none()).pipe(withToken(`file:${file}`))
      assert.strictEqual(Redacted.value(token!), "first")
    }),
  )

  it.effect("is sent by the curl example that the server prints", () =>
    Effect.gen(function* () {
      const file = `${yield* temporaryFolder}/the $token`
      writeFileSync(file, "\uFEFFfirst\r\n")
      const environment = yield* readEnvironment().pipe(withToken(`file:${file}`))
      const [header] = /"authorization: .*"/.exec(
        banner({ url: "http://127.0.0.1:4000/graphql", consoleUrl: "", environment }),
      )!
      const env = { PATH: process.env["PATH"], BLOCKWATCHER_API_TOKEN: `file:${file}` }
      const sent = execFileSync("/bin/sh", ["-c", `printf %s ${header}`], { env, encoding: "utf8" })
      assert.strictEqual(sent, "authorization: Bearer first")
    }),
  )

  it.effect("survives an empty file, and its replacement ends the subscriptions that used it", () =>
    Effect.gen(function* () {
      const file = `${yield* temporaryFolder}/token`
      writeFileSync(file, "first\n")
      const { apiToken } = yield* readEnvironment().pipe(withToken(`file:${file}`))
      const logs: Array<string> = []
      const server = GraphqlServer.layer({ host: "127.0.0.1", port: 0, token: apiToken, closeTimeoutMs: 2_000 }).pipe(
        Layer.provide([
          new FakeEngine().layer,
          Logger.layer([Logger.make(({ message }) => logs.push(String(message)))]),
        ]),
      )
      const { url } = Context.get(yield* Layer.build(server), GraphqlServer)
      const statuses = (...tokens: ReadonlyArray<string>) =>
        Effect.forEach(tokens, (token) =>
          Effect.promise(async () => (await graphql(url, "{ __typename }", {}, bearer(token))).status),
        )
      const ended: Array<unknown> = []
      yield* Effect.promise(async () => {
        const client = webSocketClient(url, { connectionParams: bearer("first"), onClose: (code) => ended.push(code) })
        client.subscribe({ query }, { next: () => {}, error: () => {}, complete: () => {} })
        await client.iterate({ query: "{ __typename }" }).next()
        const headers = { ...bearer("first"), "content-type": "application/json", accept: "text/event-stream" }
        const stream = await fetch(url, { method: "POST", headers, body: JSON.stringify({ query }) })
        stream.text().catch(() => ended.push("sse"))
      })

      writeFileSync(file, "")
      yield* tickUntil("the empty file is reported", () => logs.some((line) => line.includes("token is unchanged")))
      assert.deepStrictEqual(yield* statuses("first", "", `file:${file}`), [200, 401, 401])
      assert.isEmpty(ended)
      writeFileSync(file, "second")
      assert.deepStrictEqual(yield* statuses("second"), [200])
      yield* tickUntil("both subscriptions end", () => ended.length === 2)
      assert.sameMembers(ended, [4403, "sse"])
      assert.deepStrictEqual(yield* statuses("first", "second"), [401, 200])
    }),
  )
})
