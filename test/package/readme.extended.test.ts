import { mkdirSync, symlinkSync } from "node:fs"
import { dirname, join } from "node:path"
import { describe, it } from "vitest"
import { tryFourWays } from "../installs/four-ways.ts"
import { Project, root } from "../installs/project.ts"

// test/installs/installs.extended.test.ts does the same after installing from a tarball and from a git URL.

describe("the README's four ways", () => {
  it("work as printed, on the sources", async () => {
    const project = new Project("four-ways")
    const link = (name: string, target: string) => {
      const path = project.path(`node_modules/${name}`)
      mkdirSync(dirname(path), { recursive: true })
      symlinkSync(join(root, target), path)
    }
    link("blockwatcher", ".")
    link(".bin/blockwatcher", "bin/blockwatcher.js")
    for (const name of ["effect", "@effect/platform-node", "graphql-ws"]) link(name, `node_modules/${name}`)
    await tryFourWays(project, { NODE_OPTIONS: "--conditions=blockwatcher-source" })
  })
})
