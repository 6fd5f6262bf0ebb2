import { globSync } from "node:fs"
import { writeFile } from "node:fs/promises"
import { dirname, join } from "node:path"
import { pathToFileURL } from "node:url"
import { build } from "vite"

const root = join(import.meta.dirname, "../../..")

const TEST_SERVERS = [
  "test/server/fake-main.ts",
  "test/support/failpoint-server.ts",
  "test/support/exchange-runner.ts",
  "test/system/cluster/program.ts",
]

/** The programs that tests start most often. Any other may import any source file, so it runs unbundled. */
const PROGRAMS = ["bin/blockwatcher.js", ...TEST_SERVERS].map((file) => join(root, file))

/** The files through which those programs and their plugins reach the sources. */
const ENTRIES = globSync(
  [
    ...TEST_SERVERS,
    "server/cli/main.ts",
    "{core,core/plugin,plugins/{sources,sinks}/*}/index.ts",
    "plugins/shared/*/api.ts",
  ].map((glob) => join(root, glob)),
)

const register = (): string => `
import { registerHooks } from "node:module"
const entries = ${JSON.stringify(ENTRIES.map((file) => pathToFileURL(file).href))}
if (${JSON.stringify(PROGRAMS)}.includes(process.argv[1]))
  registerHooks({
    load(url, context, next) {
      if (!entries.includes(url)) return next(url, context)
      const entry = JSON.stringify(new URL(entries.indexOf(url) + ".mjs", import.meta.url))
      const names = ["sources", "sinks"].includes(url.split("/").at(-3)) ? ["*", "{ default }"] : ["*"]
      const source = names.map((name) => "export " + name + " from " + entry).join(";")
      return { format: "module", source, shortCircuit: true }
    },
  })
`

/** Makes `import.meta` describe the source file instead of the bundle. */
const keepLocation = (code: string, filename: string): string | null => {
  if (!code.includes("import.meta")) return null
  const meta = { filename, dirname: dirname(filename), url: pathToFileURL(filename).href }
  return code.replaceAll("import.meta", `Object(${JSON.stringify(meta)})`)
}

/** Bundles the sources, because loading them one by one is a fifth of a start. Returns the module that redirects to them. */
export const bundleSources = async (folder: string): Promise<string> => {
  await build({
    root,
    configFile: false,
    logLevel: "silent",
    ssr: { external: true, noExternal: ["blockwatcher"], resolve: { conditions: ["blockwatcher-source"] } },
    plugins: [{ name: "keep-location", transform: keepLocation }],
    build: {
      ssr: true,
      outDir: folder,
      minify: false,
      target: "node26",
      rolldownOptions: {
        input: Object.fromEntries(ENTRIES.entries()),
        treeshake: false,
        output: { keepNames: true, comments: false, entryFileNames: "[name].mjs", chunkFileNames: "[name]-[hash].mjs" },
      },
    },
  })
  const module = join(folder, "register.mjs")
  await writeFile(module, register())
  return module
}
