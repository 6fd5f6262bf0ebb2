import { globSync, readFileSync, statSync } from "node:fs"
import { basename, dirname, join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { parse } from "yaml"
import { parseDotEnv } from "../../server/cli/process/read-dot-env.ts"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../server/devnet/simulated/node.ts"
import { startChat } from "../support/destinations/chat.ts"
import { slackWebhook } from "../support/destinations/slack.ts"
import { startServe, temporaryFolder, writeFiles } from "../support/process.ts"
import { startReceiver } from "../support/receiver.ts"
import { assertValidSeeds, validatorIn } from "../support/seed-schemas.ts"
import { contentOf, run, startProtocolChain } from "../support/setup.ts"

it.live("init prints the quirks of the node's chain, and of no other", () =>
  Effect.gen(function* () {
    const avalanche = yield* simulatedNode(new SimulatedChain({ chainId: 43_114 }).mine(10))
    const init = yield* run(yield* temporaryFolder, "init", "--rpc-url", avalanche.url, "--yes")
    assert.strictEqual(init.code, 0, init.text)
    assert.match(init.text, /^ {2}AVAX that is imported .* Watch the recipient's balance with a state monitor\.$/m)
    assert.notInclude(init.text, "HyperCore")
  }),
)

describe("init and add", () => {
  it.live("lead from a node and an address to a message in Slack", () =>
    Effect.gen(function* () {
      const { url, protocol, act } = yield* startProtocolChain
      const slack = yield* startChat(slackWebhook)
      const cwd = yield* temporaryFolder
      const hook = String(slack.config["url"])
      const ping = `${(yield* startReceiver()).origin}/s3cretPing`
      yield* writeFiles(cwd, { ".env": "# mine\nSLACK_URL=other", ".gitignore": "dist" })

      const init = yield* run(
        cwd,
        "init",
        "--rpc-url",
        url,
        "--destination",
        "slack",
        "--set",
        `url=${hook}`,
        "--heartbeat-url",
        ping,
      )
      assert.strictEqual(init.code, 0, init.text)
      assert.include(init.text, "The credentials for slack work")
      assert.include(init.text, "blockwatcher watch ADDRESS --network local")
      const read = (path: string) => readFileSync(join(cwd, path), "utf8")
      assert.match(read(".env"), /^# mine\nSLACK_URL=other\n/)
      assert.strictEqual(parseDotEnv(read(".env")).variables.get("SLACK_URL_2"), hook)
      assert.strictEqual(statSync(join(cwd, ".env")).mode & 0o777, 0o600)
      assert.strictEqual(read(".gitignore"), "dist\n.env\n")
      assert.include(parse(read("my-seeds/networks/local.yaml")).config, { chain_id: 31_337, confirmations: 0 })
      assert.strictEqual(parseDotEnv(read(".env")).variables.get("BLOCKWATCHER_HEARTBEAT_URL"), ping)
      assert.deepInclude(parse(read("my-seeds/routes/all-to-slack.yaml")), { match: {}, faults: true })
      for (const secret of [slackWebhook.secret, url, "s3cretPing"])
        assert.notInclude(JSON.stringify(contentOf(join(cwd, "my-seeds"))) + init.text, secret)
      assert.isEmpty(slack.messages)

      const add = yield* run(cwd, "add", protocol.gold, "--yes")
      assert.strictEqual(add.code, 0, add.text)
      for (const [preset, count] of Object.entries({ "owner-changed": 1, paused: 1 }))
        assert.match(add.text, new RegExp(`^${preset} +${count} times? in 2 d`, "m"))
      assert.match(add.text, /--preset NAME(\n .*)*\n +large-mint needs --set amount=/)
      assert.lengthOf(globSync("my-seeds/monitors/*.yaml", { cwd }), 10)
      assert.isEmpty(globSync("data", { cwd }))
      for (const path of globSync("my-seeds/*/*.yaml", { cwd })) {
        const [, schema] = /^# yaml-language-server: \$schema=(.*)\n/.exec(read(path))!
        assert.strictEqual(
          `${JSON.parse(read(join(path, "..", schema!))).title}s`,
          `blockwatcher ${basename(dirname(path))}`,
        )
      }
      assertValidSeeds(validatorIn(join(cwd, "my-seeds/.schemas")), join(cwd, "my-seeds"))

      const server = yield* startServe({}, { cwd })
      let step = 3
      // Each of these steps changes the owner. The first ones may come before the network's start.
      yield* Effect.forkScoped(Effect.forever(Effect.suspend(() => act((step += 24))).pipe(Effect.delay("300 millis"))))
      yield* server.waitUntil("Slack has a message", () => slack.messages.length > 0)
      assert.include(slack.messages[0]!.text, "Owner of GOLD changed")
      assert.include(JSON.stringify(slack.messages[0]), "http://127.0.0.1:4000/#/matches/")
      assert.isEmpty(slack.violations)

      // The server started before these variables were in its .env.
      assert.strictEqual((yield* run(cwd, "init", "--rpc-url", url, "--network", "second")).code, 0)
      yield* server.waitUntil("the network is put", () => server.output.stdout.includes("creates the network second"))
      yield* writeFiles(cwd, { "my-seeds/sinks/hook.yaml": "{ id: hook, module: webhook, config: { url: env:HOOK } }" })
      yield* server.waitUntil("the sink is refused", () => JSON.stringify(server.output).includes("HOOK is not set"))
      yield* writeFiles(cwd, { ".env": `${read(".env")}HOOK=${ping}\n` })
      yield* server.waitUntil("the sink is put", () => server.output.stdout.includes("creates the sink hook"))
    }),
  )
})
