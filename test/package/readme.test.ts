import { readFileSync } from "node:fs"
import { assert, describe, it } from "vitest"

const README = readFileSync(new URL("../../README.md", import.meta.url), "utf8")

describe("the README", () => {
  it("has fewer than 900 words", () => assert.isBelow(README.trim().split(/\s+/).length, 900))

  it.for(["GraphiQL", "WebSocket subscription", "plugin", "Effect layer", "npm ci && npm start", "npm ci && npm test"])(
    "names %s in its first 45 lines",
    (text) => assert.include(README.split("\n").slice(0, 45).join("\n"), text),
  )
})
