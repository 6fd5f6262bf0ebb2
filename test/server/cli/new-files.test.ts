import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { parseEnv } from "node:util"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { Effect } from "effect"
import { expect, it, onTestFinished } from "vitest"
import { parse } from "../../../core/definitions/seeds/yaml.ts"
import { parseDotEnv } from "../../../server/cli/process/read-dot-env.ts"
import { dotEnvFile, type NewFile, seedFile, writeNewFiles } from "../../../server/cli/files/new-files.ts"

const TEXTS = [
  ["", " a ", "0x10", "1.10", "007", "true", "null", "<<", "!a", "*a", "a: b # c", "a\nb: 1\n---\n", "\n a\n\n"],
  ["it's", 'it\'s "\\n" \\', "$A ${B}", "a\u2028b\u0085c", "\u001b[2J", "\ufeffa", "é🚨", "a,b]", " \n"],
].flat()

it("writes seeds that read back as their definitions, whatever text they and their comments hold", () => {
  const seeds = [...TEXTS, "a\rb: 1"].map((text) => ({
    definition: { id: text, config: { list: [text], map: { [text]: text } } },
    header: [text, "word ".repeat(50)],
    comments: { "config.list": text },
  }))
  const { documents, errors } = parse(seedFile("a.yaml", seeds).text)
  expect(errors).toEqual([])
  expect(documents.map(({ value }) => value)).toEqual(seeds.map(({ definition }) => definition))
})

it("puts comments above the definition and its keys", () => {
  const definition = { id: "a", title: undefined, sinks: ["b"], config: { depth: 1 } }
  const { text } = seedFile("a.yaml", [{ definition, header: ["Top."], comments: { "config.depth": "Why." } }])
  expect(text).toBe("# Top.\nid: a\nsinks: [b]\nconfig:\n  # Why.\n  depth: 1\n")
})

it("writes a .env that reads back as its values", () => {
  const variables = TEXTS.map((value, i) => ({ name: `V${i}`, value, comment: `${value}\nOTHER=1` }))
  const read = parseDotEnv(dotEnvFile([...variables, { name: "UNSET", value: undefined }]).text)
  expect(read).toEqual({ variables: new Map(variables.map(({ name, value }) => [name, value])), warnings: [] })
})

it.each(["", "my seeds", "https://u:p%40@[::1]:8545/v2?a=1&key=b_c", "1:A-b+/==", "it's", "é(*)!~;"])(
  "writes %j without quotes, which Docker and kubectl would keep",
  (value) => {
    const { text } = dotEnvFile([{ name: "A", value }])
    expect(text).toBe(`A=${value}\n`)
    expect([parseDotEnv(text).variables.get("A"), parseEnv(text)["A"]]).toEqual([value, value])
  },
)

it.each(["a$b", "a\\b", "a#b", "a ", " a", '"a"', "`a`"])(
  "quotes %j, which Compose, systemd or Node would change",
  (value) => {
    expect(dotEnvFile([{ name: "A", value }]).text).toBe(`A='${value}'\n`)
  },
)

it("creates all files or none, replaces none, and keeps secrets from other users", async () => {
  const directory = mkdtempSync(join(tmpdir(), "new-files-"))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const write = (...files: ReadonlyArray<NewFile>) =>
    Effect.runPromise(Effect.provide(writeNewFiles(directory, files), NodeServices.layer))
  const secrets = dotEnvFile([{ name: "A", value: "b" }])
  writeFileSync(join(directory, "taken"), "mine")

  await expect(write(secrets, { path: "taken", text: "new" })).rejects.toThrow("taken exists already")
  await expect(write(secrets, { path: "taken/a.yaml", text: "new" })).rejects.toThrow("no file was kept")
  expect(readdirSync(directory)).toEqual(["taken"])
  expect(readFileSync(join(directory, "taken"), "utf8")).toBe("mine")

  await write(secrets, { path: "sinks/a.yaml", text: "new" })
  expect(readFileSync(join(directory, "sinks/a.yaml"), "utf8")).toBe("new")
  expect(statSync(join(directory, ".env")).mode & 0o777).toBe(0o600)
})
