import { join } from "node:path"

/**
 * The commit of each release by its name, oldest first. The name is the version, except for the three releases that
 * share the version 0.1.0. A commit is abbreviated as in the name of its folder in `recorded/`, whose file `commit`
 * has the full hash for git.
 */
export const COMMITS = {
  "7fd116e": "7fd116e",
  b9a265bb: "b9a265b",
  c8cbbf5: "c8cbbf5",
  "0.4.0": "c7e196f",
  "0.5.0": "db2deb18",
  "0.6.0": "2a89d0ca",
  "0.7.0": "5317f2d8",
  "0.8.0": "9760a131",
  "0.9.0": "012c0734",
  "0.10.0": "6fa3cab4",
  "0.11.0": "d77f71e8",
  "0.12.0": "00bb70c1",
  "0.13.0": "240d3fe6",
} as const

export type Release = keyof typeof COMMITS

export const RELEASES = Object.keys(COMMITS) as ReadonlyArray<Release>

/** Whether a release has what `first` introduced. */
export const isSince = (release: Release, first: Release): boolean =>
  RELEASES.indexOf(release) >= RELEASES.indexOf(first)

/** The path of a file or folder in the recording of a release. */
export const recorded = (release: Release, path = ""): string =>
  join(import.meta.dirname, "recorded", COMMITS[release], path)
