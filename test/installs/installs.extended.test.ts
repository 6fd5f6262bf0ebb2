import { globSync, readFileSync } from "node:fs"
import { rm } from "node:fs/promises"
import { createRequire } from "node:module"
import { basename, delimiter, extname, join, relative } from "node:path"
import { pathToFileURL } from "node:url"
import { pad, toEventSelector, toHex } from "viem"
import { assert, beforeAll, describe, it, vi } from "vitest"
import { LEDGER_TESTS } from "../core/testing/ledgers.ts"
import { generatePrisma } from "../core/actions/clients/libraries.ts"
import { recorded } from "../released/releases.ts"
import { Anvil } from "../support/anvil.ts"
import { codeBlocks, printed } from "../support/code-blocks.ts"
import { DRIZZLE_LEDGER } from "../support/drizzle-ledger.ts"
import { assertServesConsole } from "../support/console-files.ts"
import { freePort } from "../support/free-port.ts"
import { isLong } from "../support/seed.ts"
import { programPath } from "../support/programs.ts"
import { CONTINUED } from "../support/user-files.ts"
import { configMistakes } from "./config-mistakes.ts"
import { installAsPrinted, tryFourWays } from "./four-ways.ts"
import { clone, installFromGit, installTarball, installWithPnpm, OLDEST_EFFECT, pack } from "./install.ts"
import { PATH, Project, root } from "./project.ts"

const COMMAND = "node_modules/.bin/blockwatcher"
const AMOUNT = 312_345_678_901
const TSC = join(root, "node_modules/.bin/tsc")
const GRAPHQL_URL = /http:\S+\/graphql/

const tarball = new Project("tarball")
const git = new Project("git")
const pnpm = new Project("pnpm")

/** Only installs.slow.test.ts also installs from git and with pnpm. */
const IS_TARBALL_ONLY = !isLong

/** Programs that the manual links to instead of printing them. */
const LINKED = [
  "examples/actions.ts",
  "examples/credit.ts",
  "examples/deposit-rules.ts",
  "examples/deposit-service.ts",
  "examples/pg-deposits.js",
  "examples/small-exchange.ts",
  "examples/small-exchange-async.ts",
  "examples/webhook-ledger/ledger.js",
].map((place) => ({ place, language: extname(place).slice(1), code: readFileSync(join(root, place), "utf8") }))

const slugOf = (text: string) => text.replaceAll(/\W/g, "-")

/** The documented programs, in a folder for each page. A comment in the first line names a file that others import. */
const PROGRAMS = [...codeBlocks("ts", "js"), ...LINKED].map(({ place, language, code }) => {
  const page = place.split(":")[0]!
  const name = /^\/\/ ([\w./-]+\.[jt]s)\n/.exec(code)?.[1] ?? `${slugOf(place)}.${language}`
  return {
    place,
    // These projects have the client as a part of the whole package.
    code: code.replace('"blockwatcher-client"', '"blockwatcher/client"'),
    file: `manual/${slugOf(CONTINUED[page] ?? page)}/${name}`,
  }
})

/** Makes documented code use a free port and the local chain, without waiting for confirmations. */
const forTestChain = (code: string) =>
  code.replaceAll(/(?<=\b(port|confirmations)"?: )\d+/g, "0").replace(/(?<=chain_id"?: )1,/, "31337,")

/** The embedding guide's `tsconfig.json`, or the same for a bundler. The types of Node and pg are those of the checkout. */
const tsconfigOf = (include: ReadonlyArray<string>, moduleResolution = "nodenext") => {
  const compilerOptions = {
    ...JSON.parse(printed("docs/guides/embedding.md", "json", "compilerOptions")).compilerOptions,
    ...(moduleResolution === "bundler" && { module: "preserve", moduleResolution }),
    typeRoots: [join(root, "node_modules/@types")],
    paths: { pg: [join(root, "node_modules/@types/pg/index.d.mts")] },
  }
  return JSON.stringify({ compilerOptions, include })
}

let repository: Project
let packed: Promise<string>
let anvil: Anvil

const installs = new Map<Project, Promise<unknown>>()

// The installs run in parallel, and the tests of the faster ones do not wait for the slowest.
beforeAll(async () => {
  repository = await clone("repository")
  packed = pack()
  installs.set(
    tarball,
    packed.then((file) => installTarball(tarball, file)),
  )
  if (!IS_TARBALL_ONLY) {
    installs.set(git, installFromGit(git, repository))
    installs.set(
      pnpm,
      packed.then((file) => installWithPnpm(pnpm, file)),
    )
  }
  // The tests that wait for an install report its failure.
  void Promise.allSettled(installs.values())
  for (const project of installs.keys()) {
    project.copy("examples/embed.ts", "embed.ts")
    project.copy("examples/plugins", ".")
    for (const { file, code } of PROGRAMS) project.write(file, forTestChain(code))
  }
})

const afterInstalling = (project: Project) => beforeAll(() => installs.get(project), 900_000)

// A program starts at the newest block, so transfers go on until the tests end.
beforeAll(async () => {
  anvil = await Anvil.start()
  // As the first contract, it gets the address of the demo's token, which the examples name.
  const emitter = await anvil.deployEmitter()
  const topics = [toEventSelector("Transfer(address,address,uint256)"), pad("0x11"), pad("0x22")]
  let sent: Promise<unknown> = Promise.resolve()
  const timer = setInterval(() => {
    sent = sent.then(() => anvil.emit(emitter, [{ topics, data: pad(toHex(AMOUNT)) }]))
  }, 1000)
  return async () => {
    clearInterval(timer)
    await sent.finally(() => anvil.stop())
  }
})

const query = async (url: string, text: string) => {
  const headers = { "content-type": "application/json" }
  return (await fetch(url, { method: "POST", headers, body: JSON.stringify({ query: text }) })).text()
}

const untilMatch = (url: string) =>
  vi.waitFor(async () => assert.include(await query(url, "{ matches(first: 1) { edges { node { id } } } }"), '"id"'), {
    timeout: 100_000,
    interval: 250,
  })

describe("the package", () => {
  afterInstalling(tarball)

  it.concurrent("says to run npm ci when it is packed in a fresh clone", async () => {
    const { exit, output } = repository.start(["npm", "pack"])
    assert.strictEqual(await exit, 1)
    assert.include(output(), "Run `npm ci` first")
  })

  it.concurrent("exports every built-in plugin", async () => {
    const names = globSync("plugins/{sources,sinks}/*/index.ts", { cwd: root }).map((path) => path.split("/")[2]!)
    assert.include(names, "evm-mempool")
    const script = names.map((name) => `console.log((await import("blockwatcher/plugins/${name}")).default.name)`)
    assert.strictEqual(await tarball.run(["node", "-e", script.join("\n")]), `${names.join("\n")}\n`)
  })

  it.concurrent("exports the JSON-RPC client", async () => {
    const script = 'console.log(typeof (await import("blockwatcher/plugin/json-rpc")).connectNodes)'
    assert.strictEqual(await tarball.run(["node", "-e", script]), "function\n")
  })

  it.concurrent("says how to install the client of a broker", async () => {
    const project = new Project("missing-client")
    const sink = { id: "bus", module: "nats", config: { urls: ["nats://127.0.0.1"], subject: "matches" } }
    const queue = { id: "queue", module: "amqp", config: { urls: ["amqp://127.0.0.1"], routing_key: "matches" } }
    project.write("seeds/sinks/bus.json", JSON.stringify([sink, queue]))
    const { exit, output } = project.start([tarball.path(COMMAND), "check"], { BLOCKWATCHER_SEEDS_DIR: "seeds" })
    assert.strictEqual(await exit, 1)
    assert.include(output(), 'run "npm install @nats-io/jetstream@3.5 @nats-io/transport-node@3.5"')
    assert.match(output(), /another version \(amqplib 0\.10\.\d+\); run "npm install amqplib@2\.4"/)
  })

  it.concurrent("shares the project's copy of graphql", () =>
    assert.lengthOf(globSync("**/node_modules/graphql/package.json", { cwd: tarball.folder }), 1))

  it.concurrent("lists its commands", async () => {
    assert.include(await tarball.run([COMMAND, "--help"]), "serve")
  })

  it.concurrent("says how to get anvil when devnet finds none", async () => {
    const { exit, output } = tarball.start([process.execPath, COMMAND, "devnet"], { PATH: "" })
    assert.strictEqual(await exit, 1)
    assert.match(output(), /^Starting the demo/m)
    assert.match(output(), /anvil is not on PATH; install Foundry.*--simulated/)
  })

  it.concurrent("runs devnet on simulated nodes without anvil", async () => {
    const devnet = tarball.start([process.execPath, COMMAND, "devnet", "--simulated", "--seed", "7"], { PATH: "" })
    await devnet.until(/--faults some --seed 7/)
    await untilMatch(await devnet.until(GRAPHQL_URL))
    await devnet.until(/active faults: /)
    assert.strictEqual(await devnet.stop(), 0)
  })
})

describe("the package's declarations", () => {
  afterInstalling(tarball)

  it("require the services of a program's plugins and storage", async () => {
    tarball.copy("test/types/services.types.ts", "services/types.ts")
    tarball.copy("examples/shop/shop.ts", "services/shop.ts")
    tarball.write("services.json", tsconfigOf(["services"]))
    assert.strictEqual(await tarball.run([TSC, "-p", "services.json"]), "")
  })

  it("compile the example of NFT owners, which then serves its page's token", async () => {
    tarball.copy("examples/nft-market", "nft-market")
    // Its simulated chain is only in a checkout.
    await rm(tarball.path("nft-market/demo.ts"))
    tarball.write("nft-market.json", tsconfigOf(["nft-market"]))
    assert.strictEqual(await tarball.run([TSC, "-p", "nft-market.json"]), "")

    const [port, contract] = [await freePort(), `0x${"1".repeat(40)}`]
    const variables = { RPC_URL: anvil.url, COLLECTION: contract, MARKET: contract, BLOCKWATCHER_PORT: `${port}` }
    const program = new Project("nft-market").start(["node", tarball.path("nft-market/main.ts")], variables)
    const url = `http://127.0.0.1:${port}/graphql?query={me{name}}&subscribe_token=storefront-public-token`
    await vi.waitFor(async () => assert.include(await (await fetch(url)).text(), '"storefront"'), 120_000)
    assert.oneOf(await program.stop(), [0, 130, 143])
  })

  it("give a client generator the GraphQL schema", () => {
    const path = createRequire(tarball.path("package.json")).resolve("blockwatcher/schema.graphql")
    assert.include(readFileSync(path, "utf8"), "type Query {")
  })

  it("compile the programs of the guides of 0.13.0", async () => {
    tarball.copy(relative(root, recorded("0.13.0", "manual")), "released")
    tarball.write("released.json", tsconfigOf(["released"]))
    assert.strictEqual(await tarball.run([TSC, "-p", "released.json"]), "")
  })

  it("name the mistake of a source from a Schema in the first line of each error", async () => {
    const code = readFileSync(join(root, "test/types/events.types.ts"), "utf8")
    const expectation = /\/\/ @ts-expect-error (\w+)/g
    tarball.write("events/types.ts", code.replaceAll(expectation, "//"))
    tarball.write("events.json", tsconfigOf(["events"]))
    const { exit, output } = tarball.start([TSC, "-p", "events.json"])
    await exit
    const errors = output().match(/^\S.*error TS.*/gm) ?? []
    const names = Array.from(code.matchAll(expectation), ([, name]) => name!)
    assert.lengthOf(errors, names.length, output())
    for (const [i, name] of names.entries()) assert.include(errors[i], name)
  })

  it("name the wrong key, wrong value or missing key in the config of any plugin", async () => {
    const builtIn = globSync("plugins/{sources,sinks}/*", { cwd: root }).map((folder) => basename(folder))
    const { code, checkErrors } = configMistakes(builtIn)
    tarball.write("configs/mistakes.ts", code)
    tarball.copy("test/types/definitions.types.ts", "configs/types.ts")
    tarball.write("configs.json", tsconfigOf(["configs"]))
    const { exit, output } = tarball.start([TSC, "-p", "configs.json"])
    await exit
    checkErrors(output())
  })

  it("give an action's tx the type of its library", async () => {
    generatePrisma(tarball.path("clients"))
    tarball.copy("test/installs/clients.types.txt", "clients/types.ts")
    for (const [file, code] of Object.entries(DRIZZLE_LEDGER)) tarball.write(`clients/${file}`, code)
    tarball.write("clients.json", tsconfigOf(["clients/*.ts"]))
    const strictest = ["--exactOptionalPropertyTypes", "--noUncheckedIndexedAccess"]
    assert.strictEqual(await tarball.run([TSC, "-p", "clients.json", ...strictest]), "")
  })
})

describe("the test kit", () => {
  afterInstalling(tarball)

  const RUNNERS = [
    ["node:test", 'import { test } from "node:test"', ["node", "--test", "--test-reporter=tap"]],
    // The project has no vitest of its own, so the checkout's provides `test` as a global.
    [
      "vitest",
      "",
      [join(root, "node_modules/.bin/vitest"), "run", "--globals", "--testTimeout=120000", "--reporter=tap-flat"],
    ],
  ] as const

  it.concurrent.for(RUNNERS)(
    "passes each right program and fails each wrong one under %s",
    async ([name, header, command]) => {
      const folder = `kit-${name.replace(":", "-")}`
      tarball.copy("test/core/testing/ledgers.ts", `${folder}/ledgers.ts`)
      tarball.write(
        `${folder}/ledgers.test.js`,
        `${header}\nimport { LEDGER_TESTS } from "./ledgers.ts"\nfor (const { title, run } of LEDGER_TESTS) test(title, run)`,
      )
      const { exit, output } = tarball.start([...command, `${folder}/ledgers.test.js`])
      assert.strictEqual(await exit, 1, output())
      const reports = output()
        .split(/^(?=(?:not )?ok \d+ - )/m)
        .slice(1)
      assert.lengthOf(reports, LEDGER_TESTS.length, output())
      for (const [i, { title, failure }] of LEDGER_TESTS.entries()) {
        assert.include(reports[i], title)
        assert.match(reports[i]!, failure === null ? /^ok/ : new RegExp(`^not ok[^]*${failure}`))
      }
    },
  )

  it.concurrent("runs the guide's test under Jest", async () => {
    const guide = (text: string) => printed("docs/guides/testing.md", "ts", text)
    // The guide's code has no types, so as JavaScript it needs no transform.
    const test = guide("node:test").replace("node:test", "@jest/globals").replace("options.ts", "options.js")
    tarball.write("kit-jest/options.js", guide("// options.ts"))
    tarball.write("kit-jest/deposits.test.js", test)
    const config = JSON.stringify({ roots: ["kit-jest"], transform: {}, cacheDirectory: tarball.path("jest-cache") })
    const jest = [join(programPath("jest"), "bin/jest.js"), "--config", config, "--testTimeout=120000"]
    assert.match(await tarball.run(["node", "--experimental-vm-modules", ...jest]), /Tests: +1 passed, 1 total/)
  })
})

describe("the documented program", () => {
  afterInstalling(tarball)

  // The programs of a guide need each other, so test/manual/ runs them in the guide's order.
  // The exchanges need PostgreSQL and a bank, so test/examples/small-exchange.extended.test.ts runs them.
  // The deposit service prints nothing, so test/examples/deposit-service.extended.test.ts runs it.
  // The clients of graphql-ws need the demo, so four-ways.ts runs them.
  const standalone = PROGRAMS.filter(
    ({ place, code }) =>
      !place.startsWith("docs/guides/") && !/BANK_URL = ""|export const addCustomer|"graphql-ws"/.test(code),
  )

  it.concurrent.for(standalone)("at $place runs", async ({ file, code }) => {
    // Each has a working directory of its own, for its database.
    const program = new Project(slugOf(file)).start(["node", tarball.path(file), anvil.url], {
      RPC_URL: anvil.url,
      BLOCKWATCHER_API_TOKEN: "a-token-for-the-examples",
    })
    const readyText = code.includes("runMain") ? `${AMOUNT}` : code.includes(".listen(") ? "listening" : null
    if (readyText === null) return assert.strictEqual(await program.exit, 0, program.output())
    await program.until(new RegExp(readyText))
    // A plain HTTP server has no handler for the signal, and so no exit code.
    assert.oneOf(await program.stop(), code.includes("runMain") ? [0, 130, 143] : [0, 130, 143, null])
  })
})

describe("in an empty project, the README's four ways", () => {
  const sources = [
    ["a tarball", () => packed],
    ["a git URL", async () => `git+${pathToFileURL(repository.folder)}`],
  ] as const

  it.concurrent.for(sources.slice(0, IS_TARBALL_ONLY ? 1 : 2))(
    "work as printed from %s, and compile as the embedding guide says",
    { timeout: 900_000 },
    async ([name, source]) => {
      const project = new Project(`newcomer with ${name}`.replaceAll(" ", "-"))
      await installAsPrinted(project, await source())
      await tryFourWays(project)
      const guide = "docs/guides/embedding.md"
      await project.run(["sh", "-c", /^npm install --save-dev .+/m.exec(printed(guide, "sh", "npm init"))![0]])
      project.write("tsconfig.json", printed(guide, "json", "compilerOptions"))
      assert.strictEqual(await project.run(["npx", "tsc"]), "")
    },
  )
})

const WAYS = [
  ["with pnpm next to the oldest effect and viem", pnpm],
  ["from a tarball next to the oldest effect", tarball],
  ["from a git URL next to the newest effect", git],
] as const

describe.each(WAYS.filter(([, project]) => project === tarball || !IS_TARBALL_ONLY))(
  "the package, installed %s,",
  (_, project) => {
    afterInstalling(project)

    it.concurrent("holds compiled code with types, and none of the sources", () => {
      const paths = globSync("**", { cwd: project.path("node_modules/blockwatcher"), exclude: ["node_modules"] })
      assert.includeMembers(paths, [
        "dist/core/index.js",
        "dist/core/index.d.ts",
        "dist/plugins/sources/evm-rpc/index.js",
        "dist/server/cli/main.js",
        "dist/console/licenses.md",
        "dist/console/font-license.txt",
        "server/devnet/simulated/seeds/networks/devnet.json",
        "bin/blockwatcher.js",
        "schemas/monitor.schema.json",
        "examples/embed.ts",
        "README.md",
        "CHANGELOG.md",
        "LICENSE",
      ])
      const source =
        /^(?!examples\/).*(?<!\.d)\.tsx?$|^docs\/internals\/|^(test|bench|tools|client|core|plugins|server)\/(?!.*\/seeds\/).*\./
      assert.deepStrictEqual(
        paths.filter((path) => source.test(path)),
        [],
      )
    })

    it.concurrent("brings no second Node, no second effect or viem, and nothing that builds the console", () => {
      const copies = (name: string) =>
        globSync(project === pnpm ? `.pnpm/${name}@*` : `{,*/node_modules/,@*/*/node_modules/}${name}`, {
          cwd: project.path("node_modules"),
        })
      assert.isEmpty(copies("node-{linux,darwin,bin,win}-*"))
      assert.lengthOf(copies("effect"), 1)
      assert.lengthOf(copies("viem"), 1)
      assert.isEmpty(copies("{react,vite}"))
      if (project !== git) assert.strictEqual(project.versionOf("effect"), OLDEST_EFFECT)
      if (project === tarball)
        assert.isEmpty(globSync("node_modules/blockwatcher/node_modules", { cwd: project.folder }))
    })

    it.concurrent.for(["nodenext", "bundler"])(
      "type-checks the examples and the docs under %s",
      async (moduleResolution) => {
        project.write(`${moduleResolution}.json`, tsconfigOf(["*.ts", "manual"], moduleResolution))
        assert.strictEqual(await project.run([TSC, "-p", `${moduleResolution}.json`]), "")
      },
    )

    it.concurrent("runs the embedding example, which sees a match on a chain", async () => {
      const program = project.start(["node", "embed.ts", anvil.url])
      await program.until(new RegExp(`Transfer[^]*value\\W+${AMOUNT}`))
      assert.oneOf(await program.stop(), [0, 130, 143])
    })

    it.concurrent("serves, with TypeScript plugins from a folder that has no packages", async ({ task }) => {
      const outside = new Project(`plugins-${task.id}`)
      await rm(outside.path("package.json"))
      outside.copy("examples/plugins", ".")
      const server = project.start([COMMAND, "serve"], {
        BLOCKWATCHER_PLUGINS_DIR: outside.folder,
        BLOCKWATCHER_OPEN: "true",
      })
      const { data } = JSON.parse(await query(await server.until(GRAPHQL_URL), "{ plugins { name error } }"))
      assert.includeDeepMembers(
        data.plugins,
        ["file", "ticker", "evm-rpc", "webhook"].map((name) => ({ name, error: null })),
      )
      assert.strictEqual(await server.stop(), 0)
    })

    it.concurrent("serves the console", async () => {
      const server = project.start([COMMAND, "serve"], { BLOCKWATCHER_DATABASE_URL: "memory:" })
      await assertServesConsole(await server.until(/(?<=console is at )\S+/))
      assert.strictEqual(await server.stop(), 0)
    })

    it.concurrent("runs devnet with the anvil on PATH, and stops that with it", async () => {
      // This anvil is a script that starts the real one.
      const devnet = project.start([COMMAND, "devnet"], {
        PATH: [PATH, join(root, "node_modules/.bin")].join(delimiter),
      })
      await untilMatch(await devnet.until(GRAPHQL_URL))
      const node = await devnet.until(/http:\/\/127\.0\.0\.1:\d+(?![\d/])/)
      assert.strictEqual(await devnet.stop(), 0)
      await vi.waitUntil(
        () =>
          fetch(node).then(
            () => false,
            () => true,
          ),
        { timeout: 60_000 },
      )
    })
  },
)
