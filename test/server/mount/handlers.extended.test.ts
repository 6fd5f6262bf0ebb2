import { Config, Effect, Layer, Logger, Redacted } from "effect"
import { HttpRouter } from "effect/http"
import { assert, expect, it } from "vitest"
import { GraphqlServer } from "../../../server/index.ts"
import { listen } from "../../support/listen.ts"
import { HEADERS, PATH, startScripted, TOKEN } from "./hosts.ts"

it("refuses to serve without credentials, or under a path that is not plain", async () => {
  const { runtime } = await startScripted()
  for (const token of [undefined, null, "", " ", Redacted.make("")])
    await expect(GraphqlServer.handlers(runtime, { path: PATH, token })).rejects.toThrow(/token is missing/)
  for (const path of ["", "/", "ops", "/ops//bw", "/ops/*", "/:tenant", "/ops/..", "/a b", undefined as never])
    await expect(GraphqlServer.handlers(runtime, { path, token: TOKEN })).rejects.toThrow(/^path is/)
})

it("reads a token that is a Config, and hides the health checks from the scope subscribe", async () => {
  const { runtime } = await startScripted()
  const unset = Config.String("UNSET_TOKEN")
  const authenticate = async () => ({ name: "page", scope: "subscribe" as const, monitors: [] })
  const options = { path: PATH, authenticate }
  await expect(GraphqlServer.handlers(runtime, { ...options, token: unset })).rejects.toThrow(/UNSET_TOKEN is not set/)
  const plane = await GraphqlServer.handlers(runtime, { ...options, token: Config.withDefault(unset, TOKEN) })
  const origin = await runtime.run(listen(plane.handle))
  const health = async (headers: Record<string, string>) =>
    (await fetch(`${origin}${PATH}/healthz`, { headers })).status
  assert.strictEqual(await health(HEADERS), 200)
  assert.strictEqual(await health({ authorization: "Bearer page" }), 403)
})

it("close lets a request finish, refuses later ones, and may follow the runtime's stop", async () => {
  const { runtime } = await startScripted()
  const [asked, allowed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const authenticate = async () => {
    asked.resolve()
    await allowed.promise
    return { name: "alice", scope: "read" as const }
  }
  const plane = await GraphqlServer.handlers(runtime, { path: `${PATH}/`, authenticate })
  const origin = await runtime.run(listen(plane.handle))
  const health = async () => (await fetch(`${origin}${PATH}/healthz`, { headers: HEADERS })).status
  const running = health()
  await asked.promise
  const closed = plane.close()
  assert.strictEqual(await health(), 503)
  allowed.resolve()
  assert.strictEqual(await running, 200)
  await closed
  await runtime.stop()
  await plane.close()
})

it.each([
  ["https://example.com", /set publicUrl to https:\/\/example.com\/ops\/bw$/],
  ["https://example.com/proxy/ops/bw/", /^$/],
])("warns only if links in messages lack the path: %s", async (publicUrl, expected) => {
  const { runtime } = await startScripted(publicUrl)
  const lines: Array<string> = []
  const logger = Logger.layer([Logger.make(({ message }) => void lines.push(String(message)))])
  const routes = Layer.provide(GraphqlServer.routes({ path: PATH, token: TOKEN }), HttpRouter.layer)
  await runtime.run(Effect.provide(Layer.build(routes), logger))
  assert.match(lines.join(), expected)
})
