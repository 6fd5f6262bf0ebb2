import { readFileSync } from "node:fs"
import { assert, describe, it } from "vitest"
import manifest from "../../package.json" with { type: "json" }
import { codeBlocks } from "../support/code-blocks.ts"

const README = readFileSync(new URL("../../README.md", import.meta.url), "utf8")

describe("the README", () => {
  it.for(["GraphiQL", "WebSocket subscription", "plugin", "Effect layer", "npm ci && npm start", "npm ci && npm test"])(
    "names %s in its first 45 lines",
    (text) => assert.include(README.split("\n").slice(0, 45).join("\n"), text),
  )
})

describe("the manual", () => {
  // Beside another major version, npm gives the server two copies of graphql, and it does not start.
  it("installs the server's major version of graphql wherever it installs graphql-ws", () => {
    const installs = codeBlocks("sh").filter(({ code }) => /^npm install .*graphql-ws/m.test(code))
    assert.isNotEmpty(installs)
    const [major] = /\d+/.exec(manifest.dependencies.graphql)!
    for (const { place, code } of installs) assert.include(code, ` graphql@${major} `, place)
  })
})
