import { readFileSync } from "node:fs"
import { assert, it } from "@effect/vitest"
import { Effect, Redacted } from "effect"
import { defineNetwork, defineSink, layerSqlite } from "../../../../core/index.ts"
import alertmanager from "../../../../plugins/sinks/alertmanager/index.ts"
import amqp from "../../../../plugins/sinks/amqp/index.ts"
import discord from "../../../../plugins/sinks/discord/index.ts"
import email from "../../../../plugins/sinks/email/index.ts"
import kafka from "../../../../plugins/sinks/kafka/index.ts"
import nats from "../../../../plugins/sinks/nats/index.ts"
import ntfy from "../../../../plugins/sinks/ntfy/index.ts"
import pagerduty from "../../../../plugins/sinks/pagerduty/index.ts"
import slack from "../../../../plugins/sinks/slack/index.ts"
import teams from "../../../../plugins/sinks/teams/index.ts"
import telegram from "../../../../plugins/sinks/telegram/index.ts"
import webhook from "../../../../plugins/sinks/webhook/index.ts"
import bitcoinRpc from "../../../../plugins/sources/bitcoin-rpc/index.ts"
import evmMempool from "../../../../plugins/sources/evm-mempool/index.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import httpJson from "../../../../plugins/sources/http-json/index.ts"
import solanaRpc from "../../../../plugins/sources/solana-rpc/index.ts"
import { startReceiver } from "../../../support/receiver.ts"
import { databaseFile } from "../../../support/runtime.ts"
import { start } from "./program.ts"

const KEY = "k9Zq4Lm7Xw2Rt8Vb5Nc3Hd6Js1Fp0GyA"

it.live("the built-in plugins take Redacted secrets, and store only references to them", () =>
  Effect.gen(function* () {
    const { port } = yield* startReceiver()
    const key = Redacted.make(KEY)
    const urlWith = (scheme: string, path = "") => Redacted.make(`${scheme}://127.0.0.1:${port}${path}`)
    const url = urlWith("http", `/${KEY}`)
    const node = { urls: [url], login: Redacted.make(`alice:${KEY}`), headers: { "x-key": key } }
    const login = { username: "alice", password: key }
    const networks = [
      defineNetwork({
        id: "evm",
        module: evmRpc,
        config: {
          chain_id: 31337,
          url,
          ws_url: urlWith("ws", `/${KEY}`),
          abi_services: { sourcify_url: url, etherscan_url: url, etherscan_key: key },
          safe_service: { queue_url: url, api_key: key },
        },
      }),
      defineNetwork({ id: "mempool", module: evmMempool, config: { chain_id: 31337, url } }),
      defineNetwork({ id: "bitcoin", module: bitcoinRpc, config: { chain: "bitcoin-regtest", ...node } }),
      defineNetwork({ id: "solana", module: solanaRpc, config: node }),
      defineNetwork({ id: "api", module: httpJson, config: { url, headers: node.headers, body: { auth: { key } } } }),
    ]
    const sinks = [
      defineSink({ id: "alertmanager", module: alertmanager, config: { urls: [url], headers: node.headers } }),
      defineSink({ id: "amqp", module: amqp, config: { urls: [urlWith("amqp")], routing_key: "matches", ...login } }),
      defineSink({ id: "discord", module: discord, config: { url: urlWith("http", `/api/webhooks/1/${KEY}`) } }),
      defineSink({
        id: "email",
        module: email,
        config: {
          url: Redacted.make(`smtp://alice:${KEY}@127.0.0.1:${port}`),
          from: "a@example.com",
          to: "b@example.com",
        },
      }),
      defineSink({ id: "kafka", module: kafka, config: { urls: [urlWith("kafka")], topic: "matches", ...login } }),
      defineSink({ id: "nats", module: nats, config: { urls: [urlWith("nats")], subject: "matches", token: key } }),
      defineSink({ id: "ntfy", module: ntfy, config: { url, token: key } }),
      defineSink({ id: "pagerduty", module: pagerduty, config: { routing_key: key, api_url: url } }),
      defineSink({
        id: "slack",
        module: slack,
        config: { token: Redacted.make(`xoxb-${KEY}`), channel: "C0123456789", api_url: url },
      }),
      defineSink({ id: "teams", module: teams, config: { url } }),
      defineSink({
        id: "telegram",
        module: telegram,
        config: { token: Redacted.make(`123456:${KEY}`), chat_id: 1, api_url: url },
      }),
      defineSink({
        id: "webhook",
        module: webhook,
        config: { url_secret: url, body_template: "{{ secrets.key }}", body_secrets: { key } },
      }),
    ]

    const path = yield* databaseFile
    const storage = layerSqlite({ path })
    const runtime = yield* start({ storage, resources: { networks, sinks }, startAfter: Effect.never })
    assert.deepStrictEqual(
      (yield* runtime.resources.sinks).map(({ state }) => state),
      sinks.map(() => "RUNNING"),
    )
    yield* runtime.stop
    const stored = readFileSync(path, "latin1")
    assert.isTrue(stored.includes("env:NETWORK_API__BODY_AUTH_KEY"))
    assert.isFalse(stored.includes(KEY))
    assert.isFalse(stored.includes(`127.0.0.1:${port}`))
  }),
)
