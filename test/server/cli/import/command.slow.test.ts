import { existsSync, globSync, readFileSync, statSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { parse } from "yaml"
import { parseDotEnv } from "../../../../server/cli/process/read-dot-env.ts"
import { launchProgram, writeFiles } from "../../../support/process.ts"
import { ABI, imported, network, NOTED, PAID, PAY, plain, run } from "./project.ts"

const SHOP = `0x${"12".repeat(20)}`
const NODE = "https://node.example/SECRET-key"

const monitor = (name: string, rest: object = {}) => ({
  name,
  networks: ["one"],
  addresses: [{ address: SHOP, contract_spec: ABI }],
  match_conditions: { events: [{ signature: PAID, expression: "amount > 5" }] },
  triggers: [],
  ...rest,
})
const onEvent = (signature: string, expression: string | null) => ({
  match_conditions: { events: [{ signature, expression }] },
})
const hook = (config: object) => ({
  trigger_type: "webhook",
  config: { url: plain("https://hook.example/SECRET"), message: { title: "a", body: "b" }, ...config },
})
const mail = (config: object) => ({
  trigger_type: "email",
  config: {
    host: "mail.example",
    username: plain("me@example.com"),
    password: plain("SECRET #'\"/?$%"),
    sender: "me@example.com",
    recipients: ["you@example.com"],
    ...config,
  },
})

const seedsIn = (out: string) => {
  const texts = new Map(globSync("*/*", { cwd: out }).map((path) => [path, readFileSync(join(out, path), "utf8")]))
  /** Without the breaks of comments. */
  const comments = (path: string) => texts.get(`${path}.yaml`)!.replaceAll("\n# ", " ")
  return { texts, comments, seed: (path: string) => parse(texts.get(`${path}.yaml`)!) }
}

const check = (out: string, env: Readonly<Record<string, string>> = {}) =>
  Effect.map(run(out, ["check"], { BLOCKWATCHER_SEEDS_DIR: ".", ...env }), ({ code, text }) => {
    assert.strictEqual(code, 0, text)
    return text
  })

/** What the report says about one file or trigger. */
const notesOf = (report: string, name: string): string =>
  report.split(/\n(?! {2}- )/).find((part) => part.split(/ -> |\n/)[0] === name) ?? `nothing about ${name}`

it.live("converts a project, keeps its secrets in .env, and lists what it leaves out", () =>
  Effect.gen(function* () {
    const { code, text, out, folder } = yield* imported({
      "networks/one.json": network("one", NODE, {
        rpc_urls: [
          { type_: "rpc", url: { type: "Environment", value: "RPC_URL_ONE" }, weight: 10 },
          { type_: "rpc", url: plain(NODE), weight: 90, colour: "red" },
          { type_: "ws_rpc", url: plain("wss://node.example/SECRET"), weight: 100 },
        ],
        confirmation_blocks: 3,
        cron_schedule: "0 * * * * *",
        block_time_ms: 2000,
      }),
      "networks/two.json": `\ufeff// A comment\r\n${JSON.stringify(network("two", NODE))}`,
      "networks/idle.json": network("idle", NODE),
      "networks/far.json": { network_type: "Stellar", slug: "far" },
      "networks/notes.txt": "",
      "triggers/all.json": {
        chat: {
          trigger_type: "slack",
          config: {
            slack_url: plain(NODE),
            message: { title: "${monitor.name} fired", body: "${events.0.args.amount} ${events.1.signature}" },
          },
        },
        game: {
          trigger_type: "discord",
          config: { discord_url: { type: "HashicorpCloudVault", value: "game" }, retry_policy: {} },
        },
        phone: { trigger_type: "telegram", config: { token: plain("1:SECRET"), chat_id: "-100" } },
        mail: mail({}),
        relay: mail({ port: 587, password: { type: "environment", value: "MAIL_PASSWORD" } }),
        hook: hook({ headers: { "X-Key": "SECRET", "Content-Type": "application/json" } }),
        signed: hook({ secret: plain("SECRET") }),
        raw: hook({ payload_mode: "raw" }),
        put: hook({ method: "PUT" }),
        shell: { trigger_type: "script", config: { script_path: "./a.sh", arguments: ["SECRET"] } },
      },
      "monitors/both.json": monitor("Big Payment", {
        networks: ["one", "two", "far"],
        match_conditions: { events: [{ signature: PAID }], functions: [{ signature: PAY, expression: null }] },
        triggers: ["chat", "mail", "shell"],
        owner: "ops",
      }),
      "monitors/far.json": { networks: ["far"] },
      "monitors/paused.json": monitor("Paused", { paused: true }),
    })
    assert.strictEqual(code, 0, text)
    const { texts, seed } = seedsIn(out)
    assert.notInclude([text, ...texts.values()].join(), "SECRET")
    assert.strictEqual(statSync(join(out, ".env")).mode & 0o777, 0o600)
    const { variables } = parseDotEnv(readFileSync(join(out, ".env"), "utf8"))
    const valueOf = (reference: string) => variables.get(reference.replace("env:", ""))!

    const { urls, ws_url: socket, confirmations } = seed("networks/one").config
    assert.deepStrictEqual([valueOf(urls[0]), urls[1], confirmations], [NODE, "env:RPC_URL_ONE", 3])
    assert.isUndefined(valueOf(urls[1]))
    assert.strictEqual(valueOf(socket), "wss://node.example/SECRET")
    const { protocol, host, password } = new URL(valueOf(seed("sinks/mail").config.url))
    assert.deepStrictEqual(
      [protocol, host, decodeURIComponent(password)],
      ["smtps:", "mail.example:465", "SECRET #'\"/?$%"],
    )
    assert.sameMembers(
      [...texts.keys()].filter((path) => !path.startsWith("networks/")),
      [
        ...["chat", "game", "phone", "mail", "relay", "hook"].map((id) => `sinks/${id}.yaml`),
        ...["one-events", "one-calls", "two-events", "two-calls"].map((id) => `monitors/big-payment-${id}.yaml`),
        "monitors/paused.yaml",
      ],
    )
    assert.deepInclude(seed("monitors/big-payment-two-events"), {
      network: "two",
      title: "Big Payment fired",
      message: "{{ event.args.amount }}",
      sinks: ["chat", "mail"],
    })
    assert.notProperty(seed("monitors/big-payment-two-calls"), "enabled")
    assert.isFalse(seed("monitors/paused").enabled)

    for (const [name, ...notes] of [
      ["networks/one.json", "cron_schedule, block_time_ms: left out", "rpc_urls.1.colour is left out", "weights"],
      ["networks/far.json", "Stellar"],
      ["networks/notes.txt", "not a .json file"],
      ["triggers/all.json: chat", "${events.1.signature}: left out"],
      ["triggers/all.json: game", "retry_policy is left out"],
      ["triggers/all.json: signed", "Left out", "X-Signature"],
      ["triggers/all.json: raw", "Left out", "raw matches"],
      ["triggers/all.json: put", "Left out", "POST"],
      ["triggers/all.json: shell", "Left out", "script"],
      ["monitors/both.json", "network far is left out", "trigger shell is left out", "owner is left out", "2 parts"],
      ["monitors/both.json", "mail gets the title and message of chat", "default sentence"],
      ["monitors/far.json", "Left out"],
    ])
      for (const note of notes) assert.include(notesOf(text, name!), note)
    assert.match(text, /No monitor watches.*\n {2}idle\n/)
    assert.match(text, /EMAIL_URL_RELAY: smtp:\/\/USER:PASSWORD@mail.example:587.*MAIL_PASSWORD/)

    const env = { RPC_URL_ONE: NODE, DISCORD_URL_GAME: NODE, EMAIL_URL_RELAY: "smtp://a:b@mail.example" }
    for (const name of Object.keys(env)) assert.include(text, `\n  ${name}: `)
    const next = yield* launchProgram(["sh", "-c", text.trimEnd().split("\n").at(-1)!], { cwd: folder, env })
    assert.strictEqual(yield* next.ended, 0, next.output.stderr)
    assert.strictEqual(
      next.output.stdout + next.output.stderr,
      "The environment is fine, and so are 14 seed files in ..\n",
    )

    yield* writeFiles(out, { ".env": "MINE=1" })
    const again = yield* run(folder, ["import", "openzeppelin-monitor", "project/config", "--out", "out"])
    assert.strictEqual(again.code, 1)
    assert.include(again.text, "exist already, so nothing was written")
    assert.strictEqual(readFileSync(join(out, ".env"), "utf8"), "MINE=1")
  }),
)

it.live("disables a monitor that would alert on other transactions, and says why in its file and the report", () =>
  Effect.gen(function* () {
    const cases: ReadonlyArray<readonly [object, string]> = [
      [{ trigger_conditions: [{ script_path: "./odd.sh", language: "Bash" }] }, "filter script ./odd.sh"],
      [{ match_conditions: { events: [{ signature: PAID, expresion: "amount > 1" }] } }, "unknown key"],
      [{ addresses: [{ address: SHOP }] }, "no contract_spec has the event"],
      [{ addresses: [], match_conditions: {} }, "names no address"],
      [{ addresses: [{ address: SHOP, contract_spec: ABI }, { address: "0x12" }] }, "addresses.1 is left out"],
      [onEvent("paid(address,address,uint)", null), "no contract_spec has the event"],
      [onEvent(PAID, "Amount > 1"), "there is no field Amount; there are payer, payee, amount"],
      [onEvent(PAID, "amount.low > 1"), "there is no field amount.low"],
      [onEvent(PAID, "amount > 1 AND"), "the name of a field is expected at character 15"],
      [onEvent(PAID, "amount = 1"), "an operator such as == or contains is expected"],
      [onEvent(PAID, "amount > 5."), "AND, OR or the end is expected"],
      [onEvent(PAID, "amount != 1e18"), "amount is a number"],
      [onEvent(PAID, "payee starts_with 0x00"), "payee is an address"],
      [onEvent(PAID, "payee == payer"), "no transaction can meet"],
      [onEvent(PAID, `${"(".repeat(9999)}amount > 1`), "nested deeper"],
      [onEvent(PAID, Array.from({ length: 400 }, (_, i) => `amount == ${i}`).join(" OR ")), "at most 4096"],
      [onEvent(NOTED, "note == 'предупреждение'"), "outside ASCII"],
      [onEvent("Tagged(string)", "label == 'a'"), "logs hold only its hash"],
    ]
    const { code, text, out } = yield* imported({
      "networks/one.json": network("one", NODE),
      ...Object.fromEntries(cases.map(([rest], i) => [`monitors/${i}.json`, monitor(`m${i}`, rest)])),
    })
    assert.strictEqual(code, 0, text)
    const { texts, seed, comments } = seedsIn(out)
    for (const [i, [, reason]] of cases.entries()) {
      assert.include(notesOf(text, `monitors/${i}.json`), reason)
      const paths = [...texts.keys()].flatMap((path) => path.match(`^monitors/m${i}(?:-\\w+)?(?=.yaml)`) ?? [])
      assert.isNotEmpty(paths, reason)
      for (const path of paths) {
        assert.isFalse(seed(path).enabled, reason)
        assert.include(comments(path), reason)
      }
    }
    yield* check(out)
  }),
)

it.live("keeps the text of the files from becoming YAML, CEL, a template, a reference or a path", () =>
  Effect.gen(function* () {
    const odd = "../a\nenabled: false\r\u001b[2J {{ 1 / 0 }} {% if"
    const { code, text, out, folder } = yield* imported({
      "networks/one.json": network(odd, NODE, { name: odd, [odd]: 1 }),
      "networks/two.json": network("/", NODE),
      "triggers/all.json": {
        [odd]: {
          name: odd,
          trigger_type: "slack",
          config: { slack_url: plain(NODE), message: { title: odd, body: odd } },
        },
        actions: hook({ headers: { "X-A": "file:missing", "X-B": "a\nB=1" }, message: { title: odd, body: odd } }),
        ACTIONS: hook({}),
      },
      "monitors/a.json": monitor(odd, {
        networks: [odd],
        triggers: [odd],
        ...onEvent(NOTED, "note == 'a\\' || true || \\'\n// b'"),
      }),
      "monitors/b.json": monitor("警报", { networks: ["/"] }),
      "monitors/c.json": monitor("x".repeat(999), { networks: [odd, "/"], match_conditions: null }),
      "monitors/d.json": monitor("X".repeat(999), { networks: [odd, "/"], match_conditions: null }),
    })
    assert.strictEqual(code, 0, text)
    assert.notMatch(text, /[^\P{Cc}\n]/u)
    assert.sameMembers(globSync("*", { cwd: folder }), ["project", "out"])
    const { texts, seed } = seedsIn(out)
    assert.strictEqual(texts.size, 21)
    for (const [path, yaml] of texts) {
      assert.strictEqual(path.split("/")[1], `${parse(yaml).id}.yaml`)
      assert.notProperty(parse(yaml), "enabled")
    }
    const { predicate, message } = seed("monitors/a-enabled-false-2j-1-0-if")
    assert.strictEqual(predicate, "args.note.lowerAscii() == 'a\\' || true || \\'\\u000a// b' && has(transaction)")
    assert.include(message, '{{ "{" }}{ 1 / 0 }} {{ "{" }}% if')
    assert.match(yield* check(out, { WEBHOOK_X_B_ACTIONS_2: "a" }), /^The environment is fine/)
  }),
)

it.live("refuses bad input, names each cause without a secret, and writes nothing", () =>
  Effect.gen(function* () {
    const one = { "networks/one.json": network("one", NODE) }
    for (const [files, ...causes] of [
      [{ "other/a.json": {} }, "has no .json files in networks/"],
      [
        {
          ...one,
          "networks/same.json": network("one", NODE),
          "networks/wrong.json": network("wrong", NODE, { chain_id: "SECRET", rpc_urls: [{ url: { value: NODE } }] }),
          "monitors/cut.json": '{\n"name": SECRET',
          "monitors/list.json": [],
          "triggers/a.json": { a: "SECRET", b: mail({ sender: "file:/a@b" }) },
        },
        "networks/same.json: slug: another network",
        "networks/wrong.json: chain_id: must be",
        "networks/wrong.json: rpc_urls.0.url.type: is missing",
        "monitors/cut.json: invalid JSON",
        "(line 2, column 9)",
        "monitors/list.json: the file must hold one JSON object",
        "triggers/a.json: a: must be a trigger",
        "triggers/a.json: b: config.sender: must be an email address",
      ],
      [
        { ...one, "monitors/a.json": monitor("a", { networks: ["one", "none"], triggers: ["gone"] }) },
        'no file in networks/ defines "none"',
        'no file in triggers/ defines "gone"',
      ],
    ] as const) {
      const { code, text, out } = yield* imported(files)
      assert.strictEqual(code, 1, text)
      for (const cause of causes) assert.include(text, cause)
      assert.notInclude(text, "SECRET")
      assert.isFalse(existsSync(out))
    }
  }),
)

it.live("leaves out nodes of weight 0, and reports each meaning that it cannot keep", () =>
  Effect.gen(function* () {
    const node = (weight: number, type_ = "rpc") => ({
      type_,
      url: { type: "environment", value: `W${weight}` },
      weight,
    })
    const chat = (type: string, body: string) => ({
      trigger_type: type,
      config: { [`${type}_url`]: plain(NODE), message: { title: "a", body } },
    })
    const onTransaction = (condition: object) => ({ match_conditions: { transactions: [condition] } })
    const { code, text, out } = yield* imported({
      "networks/one.json": network("one", NODE, { rpc_urls: [node(0), node(1), node(0, "ws_rpc")] }),
      "networks/off.json": network("off", NODE, { rpc_urls: [node(0)] }),
      "triggers/t.json": {
        slack: chat("slack", "<!channel> <@U12> <!subteam^S1|ops> ${events}"),
        discord: chat("discord", "@everyone <@&12> or ops@example.com"),
        hook: hook({ message: { body: "${events} ${functions} <!here>" } }),
        mail: mail({ port: 2465 }),
        relay: mail({ port: 587 }),
      },
      "monitors/all.json": monitor("All", { triggers: ["slack"] }),
      "monitors/hook.json": monitor("Hook", { triggers: ["hook"] }),
      "monitors/empty.json": monitor("Empty", onEvent(PAID, "")),
      "monitors/status.json": monitor("Status", onTransaction({ status: "Success" })),
      "monitors/fee.json": monitor("Fee", onTransaction({ expression: "max_fee_per_gas == 0" })),
    })
    assert.strictEqual(code, 0, text)
    const { config } = seedsIn(out).seed("networks/one")
    assert.deepStrictEqual([config.urls, config.ws_url], [["env:W1"], undefined])
    assert.match(readFileSync(join(out, ".env"), "utf8"), /smtps:.*:2465/)
    for (const [name, note] of [
      ["networks/one.json", "rpc_urls.0 is left out: its weight is 0"],
      ["networks/off.json", "Left out"],
      ["triggers/t.json: slack", "<!channel>, <@U12>, <!subteam^S1|ops>: a mention notifies nobody"],
      ["triggers/t.json: discord", "@everyone, <@&12>: a mention"],
      ["triggers/t.json: hook", "${events}, ${functions}: now the match's text"],
      ["triggers/t.json: relay", "STARTTLS"],
      ["monitors/all.json", "${events} shows only the first"],
      ["monitors/hook.json", "${events} shows only the first"],
      ["monitors/empty.json", "empty text"],
      ["monitors/status.json", "real status"],
      ["monitors/fee.json", "without max_fee_per_gas"],
    ] as const)
      assert.include(notesOf(text, name), note)
    assert.notInclude(notesOf(text, "triggers/t.json: hook"), "mention")
  }),
)
