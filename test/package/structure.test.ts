import { posix } from "node:path"
import { assert, describe, it } from "vitest"
import { importsIn, sourcesIn } from "../../tools/import-rule.ts"

/** The import cycles among these files, each as the path that closes it. */
const cyclesIn = (sources: ReadonlyMap<string, string>): ReadonlyArray<string> => {
  const visited = new Set<string>()
  const visit = (file: string, path: ReadonlyArray<string>): ReadonlyArray<string> => {
    if (path.includes(file)) return [[...path.slice(path.indexOf(file)), file].join(" -> ")]
    if (visited.has(file)) return []
    visited.add(file)
    return importsIn(sources.get(file) ?? "").flatMap(({ imported }) =>
      visit(posix.join(posix.dirname(file), imported), [...path, file]),
    )
  }
  return [...sources.keys()].flatMap((file) => visit(file, []))
}

describe("the source tree", () => {
  it("has no import cycle, type imports included", () => {
    const cyclic = new Map([
      ["a.ts", 'import type { B } from "./b.ts"'],
      ["b.ts", 'export * from "./a.ts"'],
    ])
    assert.deepStrictEqual(cyclesIn(cyclic), ["a.ts -> b.ts -> a.ts"])
    assert.deepStrictEqual(cyclesIn(sourcesIn("core", "plugins", "server")), [])
  })

  it("calls a sink's deliver in one place", () => {
    const others = [
      // They test a plugin without a runtime.
      "core/plugin/conformance/",
      // They send nothing by themselves: one makes a sink of the program's function, the others wrap a plugin's.
      "core/definitions/host-sink.ts",
      "core/plugin/build.ts",
      "core/plugin/guard/",
      // The log's output has a method of the same name.
      "server/logging/",
    ]
    const uses = [...sourcesIn("core", "plugins", "server")]
      .filter(([file]) => !others.some((other) => file.startsWith(other)))
      .flatMap(([file, source]) => Array.from(source.matchAll(/\.deliver\b|[{,] deliver\b[^}\n]*\} =/g), () => file))
    assert.deepStrictEqual(uses, ["core/delivery/sink-calls.ts"])
  })

  it("defines mutations in one place", () => {
    const uses = [...sourcesIn("server")].filter(([, source]) => source.includes(".mutationField"))
    assert.deepStrictEqual(
      uses.map(([file]) => file),
      ["server/graphql/mutation.ts"],
    )
  })
})
