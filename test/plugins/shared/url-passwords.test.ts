// A `#`, `/` or `?` in a password ends the host of a URL, so the URL is invalid for a reason that is hard to see.
import { NodeFileSystem } from "@effect/platform-node"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Option, Result } from "effect"
import { decodeConfig } from "../../../core/plugin/config/decode-config.ts"
import type { SinkPlugin } from "../../../core/plugin/index.ts"
import { readNodeUrl } from "../../../plugins/shared/json-rpc/recognise.ts"
import alertmanager from "../../../plugins/sinks/alertmanager/index.ts"
import email from "../../../plugins/sinks/email/index.ts"
import ntfy from "../../../plugins/sinks/ntfy/index.ts"
import webhook from "../../../plugins/sinks/webhook/index.ts"
import evmRpc from "../../../plugins/sources/evm-rpc/index.ts"
import httpJson from "../../../plugins/sources/http-json/index.ts"
import { readAddress } from "../../../server/cli/client/address.ts"
import { parseSecretUrl } from "../../../server/environment/values.ts"
import { makeSink, pluginServices } from "../sinks/sink.ts"

const assertNamesCause = (message: string) => {
  assert.match(message, /percent-encode/)
  assert.notMatch(message, /Hunter|Zwei/)
}

describe.each(["#", "/", "?"])("a URL with %s in its password", (character) => {
  const login = `alice:Hunter${character}Zwei`
  const url = `https://${login}@example.org/hook`
  const services = Effect.provide(pluginServices({ URL: url }))

  it.effect.each<[string, SinkPlugin, object]>([
    ["a webhook", webhook, { url }],
    ["a webhook's secret", webhook, { url_secret: "env:URL" }],
    ["Alertmanager", alertmanager, { urls: [url] }],
    ["ntfy", ntfy, { url: "env:URL" }],
    ["email", email, { url: `smtps://${login}@example.org`, from: "a@example.org", to: ["b@example.org"] }],
  ])("is refused with the cause by %s", ([, plugin, config]) =>
    Effect.gen(function* () {
      assertNamesCause((yield* Effect.flip(makeSink(plugin, config))).message)
    }).pipe(services),
  )

  it("is refused with the cause by sources", () => {
    assertNamesCause(JSON.stringify(decodeConfig(evmRpc.config, { chain_id: 1, url }, evmRpc.sensitive)))
    assertNamesCause(JSON.stringify(decodeConfig(httpJson.config, { url }, httpJson.sensitive)))
  })

  it.effect("is refused with the cause by init", () =>
    Effect.gen(function* () {
      assertNamesCause((yield* Effect.flip(readNodeUrl(url, 8545))).message)
    }).pipe(services),
  )

  it.effect("is refused with the cause as --url", () =>
    Effect.gen(function* () {
      assertNamesCause((yield* Effect.flip(readAddress(Option.some(url)))).message)
    }).pipe(services, Effect.provide(NodeFileSystem.layer)),
  )

  it("is refused with the cause as the URL of a heartbeat", () => {
    assertNamesCause(Result.getOrThrow(Result.flip(parseSecretUrl(url))))
  })
})
