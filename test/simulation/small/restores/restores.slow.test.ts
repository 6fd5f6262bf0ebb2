// The suite `slow` runs these tests at their larger size.
import "./restores.extended.test.ts"
