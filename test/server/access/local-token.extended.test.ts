/* `serve` and the commands, for a user who has set no token. */
import { existsSync, readdirSync, readFileSync, renameSync, statSync, symlinkSync } from "node:fs"
import { createServer } from "node:http"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { shellWord } from "../../../core/base/text.ts"
import { UPLOAD_HEADER } from "../../../server/http/upload.ts"
import { fromBundle } from "../../support/bundle/bundled.ts"
import { graphql } from "../../support/graphql.ts"
import { startNginx } from "../../support/nginx.ts"
import { BIN, launchNode, launchProgram, newUser, startServe, temporaryFolder } from "../../support/process.ts"
import { programPath } from "../../support/programs.ts"
import { wait, waitUntil } from "../../support/wait.ts"
import { bearer, transports } from "./support.ts"

const FOLDER = ".local/state/blockwatcher/tokens"

const ME = "{ me { scope } }"
const ADMIN = { me: { scope: "ADMIN" } }

const fileOf = (home: string, url: string) => join(home, FOLDER, `127.0.0.1-${new URL(url).port}`)

/** Starts the server, and reads the token that it has made. */
const serveAs = Effect.fnUntraced(function* (home: string, variables: Record<string, string> = {}) {
  const server = yield* startServe({ DATABASE_URL: "sqlite:data.db", ...variables }, { cwd: home, env: newUser(home) })
  const file = fileOf(home, server.url)
  return { ...server, file, token: readFileSync(file, "utf8").trim(), port: new URL(server.url).port }
})

const launchAs = (home: string, port: string, ...args: ReadonlyArray<string>) =>
  launchNode([BIN, ...args], { cwd: home, env: { ...newUser(home), BLOCKWATCHER_PORT: port } })

it.live("behind nginx with only proxy_pass, a caller without a token can neither read nor change anything", () =>
  Effect.gen(function* () {
    const home = yield* temporaryFolder
    const server = yield* startServe({ DATABASE_URL: "memory:" }, { env: newUser(home) })
    const pass = `proxy_pass ${new URL("/", server.url)};`
    // A bare proxy_pass forwards no WebSocket.
    const upgrade =
      "proxy_http_version 1.1; proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection upgrade;"
    const origin = yield* startNginx(`location / { ${pass} } location /ws/ { ${pass} ${upgrade} }`)
    const url = `${origin}/graphql`
    const change = 'mutation { putSink(input: { id: "theirs", module: "log", config: {} }) { id } }'

    yield* wait(async () => {
      const json = { "content-type": "application/json" }
      for (const query of ["{ sinks { id } }", "subscription { feed { position } }", change]) {
        for (const more of [{}, { accept: "text/event-stream" }, { [UPLOAD_HEADER]: "1" }, bearer("")]) {
          const headers = { ...json, ...more }
          const posted = await fetch(url, { method: "POST", headers, body: JSON.stringify({ query }) })
          assert.strictEqual(posted.status, 401, query)
          for (const parameters of [{ query }, { query, subscribe_token: "" }])
            assert.strictEqual((await fetch(`${url}?${new URLSearchParams(parameters)}`, { headers })).status, 401)
        }
        const { errors } = await transports.graphiql(`${origin}/ws/graphql`, "", { query })
        assert.strictEqual(errors?.[0]?.extensions?.code, "UNAUTHENTICATED", query)
      }
      assert.strictEqual((await fetch(`${origin}/metrics`)).status, 401)
      for (const path of ["healthz", "readyz", "servingz"])
        assert.deepStrictEqual(await (await fetch(`${origin}/${path}`)).json(), { status: "ok" })

      const token = readFileSync(fileOf(home, server.url), "utf8").trim()
      assert.notInclude(await (await fetch(url, { headers: { accept: "text/html" } })).text(), token)
      assert.deepStrictEqual((await graphql(url, "{ sinks { id } }", {}, bearer(token))).data, { sinks: [] })
      const { data } = await transports.graphiql(`${origin}/ws/graphql`, token, { query: change })
      assert.deepStrictEqual(data, { putSink: { id: "theirs" } })
    })
  }),
)

it.live("commands find the token of each start, and a process that takes the port meanwhile gains nothing", () =>
  Effect.gen(function* () {
    const home = yield* temporaryFolder
    const first = yield* serveAs(home)
    assert.strictEqual(statSync(first.file).mode & 0o777, 0o600)
    assert.include(first.output.stdout, first.file)
    const header = /-H (".*")/.exec(first.output.stdout)![1]
    const shell = yield* launchProgram(["sh", "-c", `printf %s ${header}`], { cwd: "/", env: {} })
    yield* shell.ended
    assert.strictEqual(shell.output.stdout, `authorization: Bearer ${first.token}`)

    // A server that cannot get the port leaves the file alone.
    const env = { ...newUser(home), BLOCKWATCHER_PORT: first.port, BLOCKWATCHER_DATABASE_URL: "memory:" }
    const late = yield* launchNode([BIN, "serve"], { cwd: home, env })
    yield* late.ended
    assert.include(late.output.stderr, "the port is in use")

    const tail = yield* launchAs(home, first.port, "tail")
    yield* tail.waitUntil("it is connected", () => tail.output.stderr.includes("Waiting for messages"))
    yield* first.kill

    const captured: Array<string> = []
    const stranger = createServer(({ headers }, response) => {
      captured.push(headers.authorization ?? "")
      response.writeHead(503, { connection: "close" }).end()
    })
    stranger.listen(Number(first.port), "127.0.0.1")
    yield* waitUntil("tail has tried again", () => captured.length > 0).pipe(
      Effect.ensuring(wait(() => stranger[Symbol.asyncDispose]())),
    )

    // The next start replaces whatever is left, and does not write through a link.
    const moved = join(home, "moved")
    renameSync(first.file, moved)
    symlinkSync(moved, first.file)
    const second = yield* serveAs(home, { PORT: first.port })
    assert.strictEqual(readFileSync(moved, "utf8").trim(), first.token)
    for (const authorization of [...captured, `Bearer ${first.token}`])
      assert.strictEqual((yield* wait(() => graphql(second.url, ME, {}, { authorization }))).status, 401)
    yield* tail.waitUntil("it is connected again", () => tail.output.stderr.includes("Connected again"))

    yield* second.stop
    assert.isFalse(existsSync(second.file))
    for (const { output } of [first, second, tail])
      for (const { token } of [first, second]) assert.notInclude(output.stdout + output.stderr, token)
  }),
)

it.live("on a terminal, each of two servers prints a link with a token of its own", () =>
  Effect.gen(function* () {
    const home = yield* temporaryFolder
    const line = [process.execPath, ...fromBundle(), BIN, "serve"].map(shellWord).join(" ")
    const linkAt = Effect.fnUntraced(function* (host: string) {
      const { output, waitUntil: until } = yield* launchProgram([programPath("script"), "-qec", line, "/dev/null"], {
        cwd: home,
        env: {
          ...newUser(home),
          BLOCKWATCHER_HOST: host,
          BLOCKWATCHER_PORT: "0",
          BLOCKWATCHER_DATABASE_URL: "memory:",
        },
        hasInput: true,
      })
      yield* until("the server is up", () => output.stdout.includes("to stop"))
      return new URL(/its console is at (\S+)/.exec(output.stdout)![1]!)
    })
    const links = yield* Effect.forEach(["127.0.0.1", "localhost"], linkAt, { concurrency: 2 })
    assert.lengthOf(readdirSync(join(home, FOLDER)), 2)
    for (const link of links) {
      // A browser might take a name to another address, where somebody else listens.
      assert.match(link.href, /^http:\/\/(127\.0\.0\.1|\[::1]):\d+\/#token=bw_[\da-f]{64}$/)
      for (const other of links) {
        const headers = bearer(other.hash.replace("#token=", ""))
        const { status } = yield* wait(() => graphql(`${link.origin}/graphql`, ME, {}, headers))
        assert.strictEqual(status, other === link ? 200 : 401)
      }
    }
  }),
)

it.live("BLOCKWATCHER_OPEN=true makes every caller an admin, and writes no file", () =>
  Effect.gen(function* () {
    const home = yield* temporaryFolder
    const env = { ...newUser(home), BLOCKWATCHER_OPEN: "true" }
    const { url, output } = yield* startServe({ DATABASE_URL: "memory:" }, { env })
    assert.deepStrictEqual((yield* wait(() => graphql(url, ME))).data, ADMIN)
    assert.strictEqual((yield* wait(() => graphql(url, ME, {}, { "x-forwarded-for": "192.0.2.1" }))).status, 403)
    assert.match(output.stdout, /access +open/)
    assert.isEmpty(readdirSync(home))
  }),
)
