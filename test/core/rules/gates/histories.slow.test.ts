// The suite `slow` runs these tests at their larger size.
import "./histories.extended.test.ts"
