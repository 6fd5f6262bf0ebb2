import { readdirSync, readFileSync, symlinkSync } from "node:fs"
import { delimiter, dirname, join } from "node:path"
import { it } from "@effect/vitest"
import { Effect } from "effect"
import { assert, beforeAll, describe } from "vitest"
import manifest from "../../package.json" with { type: "json" }
import { BOOKS, PRINT_CHANGES, SUBSCRIBER } from "../support/client-programs.ts"
import { freePort } from "../support/free-port.ts"
import { LEDGER_SECRET, signed } from "../support/guide-receiver.ts"
import { listen } from "../support/listen.ts"
import { programPath } from "../support/programs.ts"
import { PATH, Project, root } from "./project.ts"

const node = programPath("node-20")

const project = new Project("receiver")

beforeAll(async () => {
  // Packing writes into client/, which other tests are reading.
  const checkout = new Project("checkout")
  for (const path of ["client", "tools", "LICENSE", "tsconfig.json", "tsconfig.build.json"]) checkout.copy(path)
  symlinkSync(join(root, "node_modules"), checkout.path("node_modules"))
  const withNode20 = { PATH: [dirname(node), PATH].join(delimiter) }
  await checkout.run(["npm", "pack", "./client"], withNode20)
  const tarball = readdirSync(checkout.folder).find((file) => file.endsWith(".tgz"))!
  await project.run(["npm", "install", "--no-audit", "--engine-strict", checkout.path(tarball)], withNode20)
})

const PROGRAMS: Record<string, string> = {
  "books.ts": BOOKS,
  "subscriber.ts": SUBSCRIBER,
  "page.ts": 'export { follow } from "blockwatcher-client"',
  "receiver.ts": `import type { IncomingMessage } from "node:http"
    import { receive } from "blockwatcher-client"
    import { Books } from "./books.ts"
    export const handle = (request: IncomingMessage) =>
      receive(request, { secrets: process.env["SIGNING_SECRET"], store: new Books() })`,
}

describe("the client's package, in an empty project under Node 20,", () => {
  it("brings nothing else, and has the version and the licence of the whole package", () => {
    assert.sameMembers(readdirSync(project.path("node_modules")), [".package-lock.json", "blockwatcher-client"])
    const folder = project.path("node_modules/blockwatcher-client")
    assert.sameMembers(readdirSync(folder), ["LICENSE", "README.md", "dist", "package.json"])
    assert.strictEqual(project.versionOf("blockwatcher-client"), manifest.version)
    assert.strictEqual(readFileSync(join(folder, "LICENSE"), "utf8"), readFileSync(join(root, "LICENSE"), "utf8"))
  })

  it.for([
    {
      types: "Node's",
      files: ["books.ts", "receiver.ts", "subscriber.ts"],
      options: { lib: ["esnext"], types: ["node"], typeRoots: [join(root, "node_modules/@types")] },
    },
    {
      types: "a browser's",
      files: ["page.ts"],
      options: { lib: ["es2023", "dom"], types: [], module: "preserve" },
    },
  ])("type-checks with only $types types", async ({ files, options }) => {
    for (const file of files) project.write(file, PROGRAMS[file]!)
    const compilerOptions = { module: "nodenext", strict: true, noEmit: true, allowImportingTsExtensions: true }
    project.write("tsconfig.json", JSON.stringify({ compilerOptions: { ...compilerOptions, ...options }, files }))
    assert.strictEqual(await project.run([join(root, "node_modules/.bin/tsc")]), "")
  })

  it("runs a receiver, which applies a match once, reverts it, and refuses a forgery", async () => {
    const port = await freePort()
    project.write("print-changes.mjs", PRINT_CHANGES.replace("port: 9000", `port: ${port}`))
    const receiver = project.start([node, "print-changes.mjs"], { SIGNING_SECRET: LEDGER_SECRET })
    await receiver.until(/listening/)

    const match = { id: "m1", monitor: "deposits", network: "eth", event: { args: { value: "5" } } }
    const delivery = signed("m1", JSON.stringify({ type: "match", ...match }), '{"matches":[[1,1,7,2]]}')
    const retraction = signed("m1-r", '{"type":"retracted","match_id":"m1"}', '{"life":1}')
    const forgery = { ...delivery, body: delivery.body.replace('"5"', '"500"') }
    const statuses = []
    for (const request of [forgery, delivery, delivery, retraction, delivery])
      statuses.push((await fetch(`http://127.0.0.1:${port}`, request)).status)
    await receiver.stop()

    assert.deepStrictEqual(statuses, [401, 200, 200, 200, 200])
    const [, ...lines] = receiver.output().trim().split("\n")
    assert.deepStrictEqual(
      lines.map((line) => JSON.parse(line)),
      [
        { type: "apply", match: { ...match, cursor: { primary: 7, secondary: 2 } } },
        { type: "revert", matchId: "m1" },
      ],
    )
  })

  it.live("follows the feed of the manual's test vector", () =>
    Effect.gen(function* () {
      const vector = readFileSync(join(root, "docs/reference/feed-vector.json"), "utf8")
      const { connections, changes, error } = JSON.parse(vector)
      const url = yield* listen((_, response) =>
        response.writeHead(200, { "content-type": "text/event-stream" }).end(connections.shift().stream.join("")),
      )
      project.write(
        "follow.mjs",
        `import { follow } from "blockwatcher-client"
        const [changes, signal] = [[], new AbortController().signal]
        try {
          for await (const change of follow({ url: "${url}", signal, onRetry() {} })) changes.push(change)
        } catch ({ code }) {
          console.log(JSON.stringify({ changes, error: code, node: parseInt(process.versions.node) }))
        }`,
      )
      const output = yield* Effect.promise(() => project.run([node, "follow.mjs"]))
      assert.deepStrictEqual(JSON.parse(output), { changes, error, node: 20 })
    }),
  )
})
