// Lets a program in a checkout import "blockwatcher" without a build or a flag. For each entry point of the package, it
// writes a file of one or two lines into dist/ that re-exports the source.
// JavaScript, for the same reason as build.js.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { posix } from "node:path"

const reExport = (file, source) => {
  const specifier = JSON.stringify(posix.relative(posix.dirname(file), source))
  const isPlugin = /^\.\/plugins\/(sources|sinks)\//.test(source)
  return `export * from ${specifier}\n${isPlugin ? `export { default } from ${specifier}\n` : ""}`
}

/** Writes the links for the package in the current folder. It keeps a real build, because `npm pack` calls it after one. */
export const linkSources = () => {
  const entryPoints = Object.values(JSON.parse(readFileSync("package.json", "utf8")).exports)
  for (const { "blockwatcher-source": source, types, default: compiled } of entryPoints) {
    if (source === undefined || existsSync(compiled)) continue
    mkdirSync(posix.dirname(compiled), { recursive: true })
    for (const file of [compiled, types]) writeFileSync(file, reExport(file, source))
  }
}
