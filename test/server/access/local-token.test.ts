/* Where the token that a server has made is kept and sent, and which servers are open. */
import { chmodSync, chownSync, mkdirSync, renameSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { afterEach, assert, beforeEach, describe, expect, it, vi } from "@effect/vitest"
import { ConfigProvider, Console, Effect, Layer, Option, Redacted } from "effect"
import { readAddress } from "../../../server/cli/client/address.ts"
import { send } from "../../../server/cli/client/command.ts"
import { operation } from "../../../server/cli/client/operation.ts"
import { runServer } from "../../../server/cli/commands/serve/run.ts"
import { readEnvironment } from "../../../server/environment.ts"
import { GraphqlServer } from "../../../server/index.ts"
import { freePort } from "../../support/free-port.ts"
import { graphql } from "../../support/graphql.ts"
import { listen } from "../../support/listen.ts"
import { temporaryFolder } from "../../support/process.ts"
import { isRoot } from "../../support/programs.ts"
import { wait } from "../../support/wait.ts"
import { FakeEngine } from "../fake-engine.ts"
import { startScripted } from "../mount/hosts.ts"
import { serve } from "./support.ts"

const FOLDER = ".local/state/blockwatcher/tokens"
const NOBODY = 65_534
const ME = "{ me { scope } }"

beforeEach(() => void vi.stubEnv("BLOCKWATCHER_OPEN", undefined).stubEnv("XDG_STATE_HOME", undefined))
afterEach(() => void vi.unstubAllEnvs())

const withVariables = (variables: Record<string, string> = {}) =>
  Effect.provide([NodeServices.layer, ConfigProvider.layer(ConfigProvider.fromEnvRecord(variables))])

/** Makes a home folder for this process, with an empty folder of tokens. */
const makeHome = Effect.map(temporaryFolder, (home) => {
  vi.stubEnv("HOME", home)
  const folder = join(home, FOLDER)
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  return { home, folder }
})

/** Leaves a token as a server on this port of 127.0.0.1 would. */
const leaveToken = (folder: string, port: number | string) => {
  const file = join(folder, `127.0.0.1-${port}`)
  writeFileSync(file, "kept-token\n", { mode: 0o600 })
  return file
}

/** Where a command would send which token, and what it says. It sends nothing. */
const plannedFor = Effect.fnUntraced(function* (url: string | null, variables?: Record<string, string>) {
  const said: Array<string> = []
  const address = yield* readAddress(Option.fromNullOr(url)).pipe(
    withVariables(variables),
    Effect.provideService(Console.Console, { ...console, error: (text) => void said.push(String(text)) }),
  )
  return { url: address.url, token: address.token && Redacted.value(address.token), said: said.join("\n") }
})

describe("a command", () => {
  it.live("takes the kept token only for the address and port of its server", () =>
    Effect.gen(function* () {
      leaveToken((yield* makeHome).folder, 4000)
      const kept = { url: "http://127.0.0.1:4000/graphql", token: "kept-token", said: "" }
      assert.deepStrictEqual(yield* plannedFor(null), kept)
      assert.deepStrictEqual(yield* plannedFor("127.0.0.1:4000/graphql"), kept)
      // The name may lead to ::1 first, where another user can listen on the same port.
      assert.deepStrictEqual(yield* plannedFor("localhost:4000/graphql"), kept)
      assert.deepStrictEqual(yield* plannedFor(null, { BLOCKWATCHER_HOST: "localhost" }), kept)
      assert.strictEqual((yield* plannedFor(null, { BLOCKWATCHER_API_TOKEN: "given" })).token, "given")

      const others = ["127.0.0.1:4001", "127.0.0.1", "127.0.0.2:4000", "[::1]:4000", "127.0.0.1:4000@a.example:4000"]
      for (const other of others) assert.isNull((yield* plannedFor(`http://${other}/graphql`)).token, other)
      assert.isNull((yield* plannedFor(null, { BLOCKWATCHER_HOST: "a.example" })).token)
    }),
  )

  it.live("does not follow a redirect with it", () =>
    Effect.gen(function* () {
      const sent: Array<string> = []
      const target = yield* listen((_, response) => void (sent.push("redirected"), response.end()))
      const origin = yield* listen(({ headers }, response) => {
        sent.push(headers.authorization!)
        response.writeHead(307, { location: `${target}/graphql` }).end()
      })
      leaveToken((yield* makeHome).folder, new URL(origin).port)
      yield* Effect.flip(send(Option.some(origin), operation("{ __typename }"), {})).pipe(withVariables())
      assert.deepStrictEqual(new Set(sent), new Set(["Bearer kept-token"]))
    }),
  )

  it.live("says which token a server has rejected, or who has one", () =>
    Effect.gen(function* () {
      const url = yield* serve({ token: Redacted.make("given") })
      const { folder } = yield* makeHome
      const failure = Effect.flip(send(Option.some(url), operation("{ __typename }"), {})).pipe(withVariables())
      assert.match((yield* failure).message, /requires a token: set BLOCKWATCHER_API_TOKEN.*as the user/)
      const file = leaveToken(folder, new URL(url).port)
      assert.include((yield* failure).message, `rejected the token in ${file}`)
    }).pipe(Effect.provide(new FakeEngine().layer)),
  )

  const spoilers: Record<string, (file: string) => void> = {
    "others can read": (file) => chmodSync(file, 0o644),
    "is in a folder that others can change": (file) => chmodSync(join(file, ".."), 0o777),
    "is a link to another secret": (file) => {
      renameSync(file, `${file}.secret`)
      symlinkSync(`${file}.secret`, file)
    },
    "holds no token": (file) => writeFileSync(file, "two\nlines"),
    ...(isRoot && { "belongs to another user": (file) => chownSync(file, NOBODY, NOBODY) }),
  }
  for (const [what, spoil] of Object.entries(spoilers)) {
    it.live(`ignores a file that ${what}, and says so`, () =>
      Effect.gen(function* () {
        const { folder } = yield* makeHome
        spoil(leaveToken(folder, 4000))
        const { token, said } = yield* plannedFor(null)
        assert.isNull(token)
        assert.include(said, folder)
      }),
    )
  }
})

describe("`serve` without a token", () => {
  /** Why the start fails. With `opens` false, it must do so before it opens its database. */
  const refusalOf = (variables: Record<string, string>, opens = false) =>
    Effect.gen(function* () {
      const engine = Layer.tap(new FakeEngine().layer, () =>
        opens ? Effect.void : Effect.die("the database was opened"),
      )
      const environment = yield* readEnvironment({ database: { kind: "memory" }, seedsDir: null })
      return (yield* Effect.flip(runServer(environment, () => engine))).message
    }).pipe(withVariables({ BLOCKWATCHER_PORT: "0", ...variables }))

  const spoilers: Record<string, (place: Effect.Success<typeof makeHome>) => void> = {
    "others can change its folder": ({ folder }) => chmodSync(folder, 0o770),
    "there is no home folder": () => vi.stubEnv("HOME", "/dev/null"),
    "the home folder is not an absolute path": () => vi.stubEnv("HOME", "."),
    ...(isRoot
      ? { "its folder belongs to another user": ({ folder }) => chownSync(folder, NOBODY, NOBODY) }
      : { "its folder is read-only": ({ folder }) => chmodSync(folder, 0o500) }),
  }
  for (const [what, spoil] of Object.entries(spoilers)) {
    it.live(`refuses to start if ${what}`, () =>
      Effect.gen(function* () {
        spoil(yield* makeHome)
        assert.match(yield* refusalOf({}), /cannot keep the token.*XDG_STATE_HOME.*BLOCKWATCHER_API_TOKEN/)
      }),
    )
  }

  it.live("refuses to start if it cannot write the file below XDG_STATE_HOME", () =>
    Effect.gen(function* () {
      const [{ home }, port] = [yield* makeHome, yield* wait(freePort)]
      vi.stubEnv("XDG_STATE_HOME", join(home, "state"))
      const file = join(home, `state/blockwatcher/tokens/127.0.0.1-${port}`)
      mkdirSync(file, { recursive: true, mode: 0o700 })
      assert.include(yield* refusalOf({ BLOCKWATCHER_PORT: `${port}` }, true), file)
    }),
  )

  it.live("refuses to be open beyond loopback", () =>
    Effect.gen(function* () {
      const refusal = yield* refusalOf({ BLOCKWATCHER_HOST: "0.0.0.0", BLOCKWATCHER_OPEN: "true" })
      assert.match(refusal, /even with BLOCKWATCHER_OPEN.*set BLOCKWATCHER_API_TOKEN/)
    }),
  )
})

describe("a program's server", () => {
  const statusOf = async (url: string) => (await graphql(url, ME)).status

  it("fails at the start without token, tokensFile or authenticate", async () => {
    const { runtime } = await startScripted()
    const refusal = { code: "TOKEN_REQUIRED", message: expect.stringContaining("open: true") }
    for (const options of [{}, { token: null }, { token: null, tokensFile: null, authenticate: undefined }]) {
      await expect(GraphqlServer.start(runtime, { port: 0, ...options })).rejects.toMatchObject(refusal)
      await expect(runtime.run(Layer.build(GraphqlServer.layer({ port: 0, ...options })))).rejects.toMatchObject(
        refusal,
      )
    }
    const { url } = await GraphqlServer.start(runtime, { port: 0, authenticate: async () => null })
    assert.strictEqual(await statusOf(url), 401)
  })

  it("is open with the option or the variable, unless it has a token or is mounted", async () => {
    const { runtime } = await startScripted()
    const start = (options: Parameters<typeof GraphqlServer.start>[1]) =>
      GraphqlServer.start(runtime, { port: 0, ...options })
    assert.strictEqual(await statusOf((await start({ open: true })).url), 200)
    await expect(start({ open: "false" as never })).rejects.toMatchObject({ code: "TOKEN_REQUIRED" })
    vi.stubEnv("BLOCKWATCHER_OPEN", "false")
    await expect(start({})).rejects.toMatchObject({ code: "TOKEN_REQUIRED" })

    vi.stubEnv("BLOCKWATCHER_OPEN", "true")
    assert.strictEqual(await statusOf((await start({ token: null })).url), 200)
    assert.strictEqual(await statusOf((await start({ token: "given", open: true })).url), 401)
    await expect(start({ open: false })).rejects.toMatchObject({ code: "TOKEN_REQUIRED" })
    await expect(start({ token: undefined as never })).rejects.toThrow(/token is missing or empty/)
    await expect(GraphqlServer.handlers(runtime, { path: "/ops" })).rejects.toThrow(/token is missing/)
    await expect(GraphqlServer.handlers(runtime, { path: "/ops", open: true } as never)).rejects.toThrow(/open/)
  })
})
