import { appendFileSync, globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { parse } from "yaml"
import { shellWord } from "../../core/base/text.ts"
import { anvil } from "../support/anvil.ts"
import { fromBundle } from "../support/bundle/bundled.ts"
import { startChat } from "../support/destinations/chat.ts"
import { startPagerDuty } from "../support/destinations/pagerduty.ts"
import { slackWebhook } from "../support/destinations/slack.ts"
import { freePort } from "../support/free-port.ts"
import { BIN, launchNode, launchProgram, temporaryFolder, writeFiles } from "../support/process.ts"
import { programPath } from "../support/programs.ts"
import { respond, startReceiver } from "../support/receiver.ts"
import { rpcProxy } from "../support/rpc-proxy.ts"
import { contentOf, ENV, run, startProtocolChain } from "../support/setup.ts"

/** Runs commands that must fail with a reason and change no file. */
const refuses = Effect.fnUntraced(function* (cwd: string, cases: ReadonlyArray<readonly [string, RegExp]>) {
  const before = contentOf(cwd)
  for (const [command, reason] of cases) {
    const { code, text } = yield* run(cwd, ...command.split(" "))
    assert.match(text, reason, command)
    assert.notInclude(text, "s3cretKey")
    assert.strictEqual(code, 1, command)
    assert.deepStrictEqual(contentOf(cwd), before, command)
  }
})

const succeeds = Effect.fnUntraced(function* (cwd: string, command: string) {
  const { code, text } = yield* run(cwd, ...command.split(" "))
  assert.strictEqual(code, 0, text)
  return text
})

/** Runs a command in a pseudo-terminal, and types each answer when its question has appeared. */
const converse = Effect.fnUntraced(function* (
  cwd: string,
  args: ReadonlyArray<string>,
  dialogue: ReadonlyArray<readonly [question: RegExp, keys: string]>,
) {
  const command = [process.execPath, ...fromBundle(), BIN, ...args].map(shellWord).join(" ")
  const terminal = yield* launchProgram(
    [programPath("script"), "-qec", `stty cols 120 rows 40; exec ${command}`, "/dev/null"],
    {
      cwd,
      env: ENV,
      hasInput: true,
    },
  )
  let seen = 0
  for (const [question, keys] of dialogue) {
    yield* terminal.waitUntil(`it asks ${question}`, () => question.test(terminal.output.stdout.slice(seen)))
    seen = terminal.output.stdout.length
    yield* terminal.type(keys)
  }
  return { code: yield* terminal.ended, text: terminal.output.stdout }
})

/** A way to the node that leaves every request for logs unanswered. */
const withoutLogs = Effect.fnUntraced(function* (url: string) {
  const proxy = yield* rpcProxy(url)
  proxy.fateOf = (request) => (request.includes("eth_getLogs") ? "hang" : "answer")
  return proxy.url
})

const networkAt = (url: string) => ({
  id: "local",
  module: "evm-rpc",
  config: { chain_id: 31_337, urls: [url], confirmations: 0 },
})

describe("init", () => {
  it.live("says what to do about bad input, and writes nothing", () =>
    Effect.gen(function* () {
      const { url } = yield* startProtocolChain
      const website = yield* startReceiver()
      website.always(() => respond(200, { body: "<html>" }))
      const slack = yield* startChat(slackWebhook)
      const toSlack = `init --rpc-url ${url} --destination slack`
      yield* refuses(yield* temporaryFolder, [
        ["init --yes", /give --rpc-url/],
        [`init --rpc-url ${url}`, /give --destination, or --yes/],
        [`init --yes --rpc-url 127.0.0.1:${yield* Effect.promise(freePort)}/s3cretKey`, /that the node runs/],
        [`init --yes --rpc-url ${website.origin}/s3cretKey`, /not seem to be an EVM node/],
        [toSlack, /needs --set url=…, or --set token=… --set channel=…/],
        [`${toSlack} --set url=${slack.receiver.origin}/s3cretKey`, /create a new incoming webhook/],
      ])
    }),
  )

  it.live("lets existing seeds send faults and a heartbeat, and keeps what their owner chose", () =>
    Effect.gen(function* () {
      const slack = yield* startChat(slackWebhook)
      const { origin } = slack.receiver
      const cwd = yield* temporaryFolder
      const path = "my-seeds/routes/all-to-slack.yaml"
      const route = () => readFileSync(join(cwd, path), "utf8")
      const withPing = `init --heartbeat-url ${origin}/ping`
      yield* writeFiles(cwd, { "my-seeds/networks/local.json": networkAt(origin) })
      assert.match(
        yield* succeeds(cwd, withPing),
        /HEARTBEAT_URL[^]*No destination receives faults.*init --destination slack/,
      )
      assert.notInclude(
        yield* succeeds(cwd, `init --destination slack --set url=${slack.config["url"]}`),
        "No destination",
      )
      const written = parse(route())
      assert.isTrue(written.faults)

      const withoutKey = "# mine\nid: all-to-slack\nmatch: {}\nsinks: [slack]"
      yield* writeFiles(cwd, { [path]: withoutKey })
      assert.include(yield* succeeds(cwd, withPing), `Added faults: true to ${path}`)
      assert.deepStrictEqual(parse(route()), written)

      yield* writeFiles(cwd, { [path]: `${withoutKey}\nfaults: false` })
      const before = contentOf(cwd)
      assert.include(yield* succeeds(cwd, withPing), "Add faults: true to a route that sends to slack")
      assert.deepStrictEqual(contentOf(cwd), before)
      yield* refuses(cwd, [
        ["init --heartbeat-url s3cretKey", /must begin with http/],
        [`${withPing}/s3cretKey`, /\.env already has another/],
      ])
    }),
  )

  it.live("sends a pager only what is critical, and says where warnings go", () =>
    Effect.gen(function* () {
      const { config } = yield* startPagerDuty()
      const cwd = yield* temporaryFolder
      yield* writeFiles(cwd, { "my-seeds/networks/local.json": networkAt(config.api_url) })
      const settings = `--set routing_key=${config.routing_key} --set api_url=${config.api_url}`
      assert.match(
        yield* succeeds(cwd, `init --destination pagerduty ${settings}`),
        /pagerduty receives only critical alarms. Warnings appear only in the console.*init --destination slack.*\nCritical faults, /,
      )
      const route = parse(readFileSync(join(cwd, "my-seeds/routes/all-to-pagerduty.yaml"), "utf8"))
      assert.deepInclude(route, { match: { severity: ["critical"] }, faults: true, fault_severity: ["critical"] })
    }),
  )

  it.live("suits a public chain, takes a ws:// URL, adds a second network and replaces none", () =>
    Effect.gen(function* () {
      const { url } = yield* startProtocolChain
      const base = yield* startReceiver()
      base.always(({ body }) => {
        const { id, method, params } = JSON.parse(String(body))
        const number = params[0] === "latest" ? 5000 : Number(params[0])
        const header = { number: `0x${number.toString(16)}`, timestamp: `0x${(number * 2).toString(16)}` }
        const result = { eth_chainId: "0x2105", web3_clientVersion: "Geth" }[method as string] ?? header
        return respond(200, { body: JSON.stringify({ id, result }) })
      })
      const cwd = yield* temporaryFolder
      const configOf = (id: string) => parse(readFileSync(join(cwd, `watch/networks/${id}.yaml`), "utf8")).config
      yield* succeeds(cwd, `init watch --yes --rpc-url ${url.replace("http", "ws")}`)
      assert.deepInclude(configOf("local"), { urls: ["env:LOCAL_RPC_URL"], ws_url: "env:LOCAL_WS_URL" })
      yield* succeeds(cwd, `init --rpc-url ${base.origin}`)
      assert.include(configOf("base"), { chain_id: 8453, confirmations: 15 })
      assert.include(yield* succeeds(cwd, "check"), "4 seed files in watch")
      yield* refuses(cwd, [
        [`init --yes --rpc-url ${url}`, /already has the network local.*--network/],
        [`add 0x${"1".repeat(40)} --yes`, /give --network with one of base, local/],
      ])
      for (const purpose of ["alerts", "deposits"])
        yield* succeeds(cwd, `init --rpc-url ${base.origin} --for ${purpose} --network ${purpose}`)
      assert.include(configOf("alerts"), { confirmations: 0, head_first: true, trust_logs: true })
      assert.include(configOf("deposits"), { confirmations: "finalized", audit: "receipts" })
    }),
  )
})

describe("add", () => {
  it.live("writes a preset once, without the sinks' secrets, and refuses bad input", () =>
    Effect.gen(function* () {
      const { url, protocol } = yield* startProtocolChain
      const cwd = yield* temporaryFolder
      yield* writeFiles(cwd, {
        ".env": "BLOCKWATCHER_SEEDS_DIR=seeds",
        "seeds/networks/local.json": networkAt(url),
        "seeds/sinks/slack.json": { id: "slack", module: "slack", config: { url: "env:UNSET" } },
      })
      const mint = `add --preset large-mint --address ${protocol.gold}`
      const text = yield* succeeds(cwd, `${mint} --set amount=2,000,000`)
      assert.match(text, /large-mint +1 time in 2 d/)
      const written = contentOf(cwd)
      assert.include(yield* succeeds(cwd, `${mint} --set amount=2000000`), "Nothing changed")
      assert.deepStrictEqual(contentOf(cwd), written)
      // Without a server, the seeds of .env are used.
      assert.include(yield* succeeds(cwd, /backtest \S+/.exec(text)![0] + " --last 3d"), "5,000,000 GOLD")
      for (const file of globSync("seeds/monitors/*", { cwd }))
        appendFileSync(join(cwd, file), "labels: { team: ops }\n")
      yield* refuses(cwd, [
        [`${mint} --set amount=5`, /with other settings/],
        [`${mint} --set amont=5`, /amont.*is not a parameter.*--set amount=/],
        [`add --preset large-mnt --address ${protocol.gold}`, /does not exist; there are .*"large-mint"/],
        [`add --yes ${protocol.gold.replace(/[A-F]/, (letter) => letter.toLowerCase())}`, /wrong checksum/],
        [`add --preset paused --address 0x${"1".repeat(40)}`, /no code at[^]*check the address and --network/],
        [`add ${protocol.vault}`, /share-price-fell +1 time[^]*give --yes/],
      ])
    }),
  )

  it.live("does not count a feed as stale before it existed", () =>
    Effect.gen(function* () {
      const { url, protocol } = yield* startProtocolChain
      const cwd = yield* temporaryFolder
      yield* writeFiles(cwd, { "seeds/networks/local.json": networkAt(url) })
      const add = (address: string) => succeeds(cwd, `add ${address} --preset feed-stale --seeds seeds`)
      assert.match(yield* add(protocol.feed), /feed-stale +1 time in 2 d/)
      // It never answers, so the monitor would fire at once.
      assert.match(yield* add(protocol.vault), /feed-stale +1 time in 2 d/)
    }),
  )

  it.live("and backtest find the secrets in a .env in or beside the seeds, but take no settings from it", () =>
    Effect.gen(function* () {
      const { url, protocol } = yield* startProtocolChain
      const cwd = yield* temporaryFolder
      const network = networkAt("env:NODE_URL")
      yield* writeFiles(cwd, {
        "imported/.env": `NODE_URL=${url}\nBLOCKWATCHER_PLUGINS_DIR=missing`,
        "imported/networks/local.json": network,
        "project/.env": `BLOCKWATCHER_SEEDS_DIR=seeds\nNODE_URL=${url}`,
        "project/seeds/networks/local.json": network,
        "project/other/networks/local.json": network,
      })
      const add = `add ${protocol.gold} --preset paused --seeds`
      const [backtest] = /backtest \S+/.exec(yield* succeeds(cwd, `${add} imported`))!
      const file = globSync("imported/monitors/*-paused.yaml", { cwd })[0]
      assert.include(yield* succeeds(cwd, `${backtest} --last 3d --seeds imported`), "2 matches")
      assert.include(yield* succeeds(cwd, `backtest ${file} --last 3d --seeds project/seeds`), "2 matches")
      yield* refuses(cwd, [[`${add} project/other`, /NODE_URL/]])
    }),
  )

  it.live("does not wait for a node that never serves logs", () =>
    Effect.gen(function* () {
      const { url, protocol } = yield* startProtocolChain
      const cwd = yield* temporaryFolder
      yield* writeFiles(cwd, { "seeds/networks/local.json": networkAt(yield* withoutLogs(url)) })
      const text = yield* succeeds(cwd, `add ${protocol.gold} --yes --seeds seeds`)
      assert.match(text, /owner-changed +not counted[^]*within 8 s/)
      assert.lengthOf(globSync("seeds/monitors/*", { cwd }), 10)
    }),
  )
})

describe("at a terminal", () => {
  it.live.each([
    ["n", false],
    ["y", {}],
  ] as const)("init asks whether a public chain's addresses may go to Sourcify: %s", ([answer, expected]) =>
    Effect.gen(function* () {
      const [{ url }, cwd] = [yield* anvil(["--chain-id", "1"]), yield* temporaryFolder]
      const flags = ["--rpc-url", url, "--network", "eth", "--for", "alerts", "--destination", "log"]
      const dialogue = [[/Sourcify/, answer] as const, [/ping URL/, "\r"] as const]
      const init = yield* converse(cwd, ["init", ...flags], dialogue)
      assert.strictEqual(init.code, 0, init.text)
      const { config } = parse(readFileSync(join(cwd, "my-seeds/networks/eth.yaml"), "utf8"))
      assert.deepStrictEqual(config.abi_services, expected)
    }),
  )

  it.live("init and add ask, hide secrets, and ask again after a wrong answer", () =>
    Effect.gen(function* () {
      const { url, protocol } = yield* startProtocolChain
      const slack = yield* startChat(slackWebhook)
      const cwd = yield* temporaryFolder
      const init = yield* converse(
        cwd,
        ["init"],
        [
          [/network for[^]*Deposits/, "\r"],
          [/node's URL/, `${url}\r`],
          [/server's log/, "\r"],
          [/webhook's URL/, `${slack.receiver.origin}/s3cretKey\r`],
          [/create a new incoming webhook[^]*server's log/, "\r"],
          [/webhook's URL/, `${slack.config["url"]}\r`],
          [/ping URL/, "s3cretKey\r"],
          [/copy it again[^]*ping URL/, "\r"],
        ],
      )
      assert.strictEqual(init.code, 0, init.text)
      for (const secret of ["s3cretKey", slackWebhook.secret]) assert.notInclude(init.text, secret)

      const cancelled = yield* converse(cwd, ["add", protocol.gold], [[/Select All[^]*failed-calls/, "\u0003"]])
      assert.include(cancelled.text, "nothing was written")
      assert.isEmpty(globSync("my-seeds/monitors/*", { cwd }))
      const add = yield* converse(
        cwd,
        ["add", protocol.gold],
        [
          [/owner-changed +1 time [^]*Select All[^]*failed-calls/, "jjj \r"],
          [/smallest mint/, "lots\r"],
          [/is not a number[^]*smallest mint/, "2e6\r"],
        ],
      )
      assert.match(add.text, /large-mint +1 time/)
      assert.include(yield* succeeds(cwd, "check"), "15 seed files")
    }),
  )
})

describe("the demo", () => {
  it.live("runs the monitors that add writes to its temporary seeds", () =>
    Effect.gen(function* () {
      const cwd = yield* temporaryFolder
      const { output, waitUntil, stop } = yield* launchNode([BIN, "devnet"], { cwd, env: ENV })
      yield* waitUntil("it is up", () => output.stdout.includes("to stop"))
      const [, addressAndSeeds] = /npx blockwatcher watch (.+)/.exec(output.stdout)!
      assert.match(yield* succeeds(cwd, `add ${addressAndSeeds} --yes`), /proxy-upgraded +[1-9]/)
      yield* waitUntil("a new monitor runs", () => /monitor \S+-paused now runs/.test(output.stdout))
      assert.strictEqual(yield* stop, 0)
    }),
  )

  const startWith = Effect.fnUntraced(function* (node: string, variables = {}) {
    const cwd = yield* temporaryFolder
    yield* writeFiles(cwd, {
      ".env": "BLOCKWATCHER_SEEDS_DIR=mine\nBLOCKWATCHER_DATABASE_URL=sqlite:mine.db\nNODE_URL=http://127.0.0.1:1",
      "mine/networks/local.json": networkAt(node),
      "demo/networks/local.json": networkAt("env:BLOCKWATCHER_DEVNET_URL"),
      "demo/sinks/hook.json": { id: "hook", module: "webhook", config: { url: "env:NODE_URL" } },
    })
    const { output, waitUntil } = yield* launchNode([BIN, "devnet", "--simulated", "--faults", "none"], {
      cwd,
      env: { ...ENV, ...variables },
    })
    yield* waitUntil("it is up", () => output.stdout.includes("to stop"))
    return { text: output.stdout, databases: globSync("*.db", { cwd }) }
  })

  it.live("leaves the seeds and the database of a real server's .env alone", () =>
    Effect.gen(function* () {
      const { text, databases } = yield* startWith("env:NODE_URL")
      assert.match(text, /the demo ignores the settings in \.env[^]*creates the network devnet/)
      assert.isEmpty(databases)
    }),
  )

  it.live("leaves that database alone with seeds of its own too, which get the secrets that they name", () =>
    Effect.gen(function* () {
      const { text, databases } = yield* startWith("env:NODE_URL", { BLOCKWATCHER_SEEDS_DIR: "demo" })
      assert.isEmpty(databases)
      assert.match(text, /the demo ignores the settings in \.env[^]*creates the sink hook/)
    }),
  )

  it.live("runs the seeds of .env if they read its chain", () =>
    Effect.gen(function* () {
      const { text, databases } = yield* startWith("env:BLOCKWATCHER_DEVNET_URL")
      assert.include(text, "creates the network local")
      assert.deepStrictEqual(databases, ["mine.db"])
    }),
  )
})
