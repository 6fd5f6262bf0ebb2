import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { secretsOfSeeds } from "../../server/cli/process/dot-env.ts"
import { startChat } from "../support/destinations/chat.ts"
import { slackWebhook } from "../support/destinations/slack.ts"
import { startHttpProxy } from "../support/http-proxy.ts"
import { startServe, temporaryFolder, writeFiles } from "../support/process.ts"
import { startReceiver } from "../support/receiver.ts"
import { run, startProtocolChain } from "../support/setup.ts"

const far = (url: string) => url.replace("127.0.0.1", "far.localhost")

describe("a proxy in .env", () => {
  it.live("carries init, add, the server and its heartbeat", () =>
    Effect.gen(function* () {
      const { url, protocol, act } = yield* startProtocolChain
      const [slack, heartbeat, proxy] = [
        yield* startChat(slackWebhook),
        yield* startReceiver(),
        yield* startHttpProxy(),
      ]
      const [cwd, node, hook] = [yield* temporaryFolder, far(url), far(String(slack.config["url"]))]
      yield* writeFiles(cwd, { ".env": `NODE_USE_ENV_PROXY=1\nhttp_proxy=${proxy.url}\n` })
      const assertAsked = (output: string, ...urls: ReadonlyArray<string>) => {
        const asked = proxy.asked.splice(0).join()
        for (const url of urls) assert.include(asked, url, output)
        assert.notInclude(output, "pr0xy")
      }

      const init = yield* run(cwd, "init", "--rpc-url", node, "--destination", "slack", "--set", `url=${hook}`)
      assertAsked(init.text, node, hook)
      assertAsked((yield* run(cwd, "add", protocol.gold, "--preset", "owner-changed", "--yes")).text, node)

      const server = yield* startServe({ HEARTBEAT_URL: far(heartbeat.origin) }, { cwd })
      let step = 3
      // Each of these steps changes the owner. The first ones may come before the network's start.
      yield* Effect.forkScoped(Effect.forever(Effect.suspend(() => act((step += 24))).pipe(Effect.delay("300 millis"))))
      yield* server.waitUntil("both have arrived", () => slack.messages.length > 0 && heartbeat.requests.length > 0)
      assertAsked(server.output.stdout + server.output.stderr, node, hook, far(heartbeat.origin))
    }),
  )

  it.live("is not taken from somebody else's seeds", () =>
    Effect.gen(function* () {
      const seeds = yield* temporaryFolder
      yield* writeFiles(seeds, { ".env": "NODE_USE_ENV_PROXY=1\nhttps_proxy=proxy.test\nKEY=1" })
      assert.deepStrictEqual(secretsOfSeeds(seeds).secrets, { KEY: "1" })
    }),
  )
})
