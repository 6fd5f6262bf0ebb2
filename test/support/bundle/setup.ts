import { bundlePackages } from "./packages.ts"
import { BUNDLES } from "./bundled.ts"

/** Before all tests: makes the tests' processes load their packages from a bundle. */
export default async (): Promise<void> => {
  process.env[BUNDLES] = await bundlePackages()
}
