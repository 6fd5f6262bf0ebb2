// SPDX-License-Identifier: MIT
// Contracts whose state tests read. `node tools/compile-contracts.ts` compiles them into State.json.
pragma solidity ^0.8.0;

/// A token and a vault of 1,000 shares. Anyone may change it.
contract Vault {
    event Withdrawn(address indexed owner, uint256 assets);

    uint256 public totalAssets;
    mapping(address => uint256) public withdrawn;
    string public constant name = "Test Vault";
    string public constant symbol = "VLT";
    uint8 public constant decimals = 6;

    function setAssets(uint256 assets) external {
        totalAssets = assets;
    }

    function withdraw(uint256 assets) external returns (uint256 left) {
        totalAssets -= assets;
        withdrawn[msg.sender] += assets;
        emit Withdrawn(msg.sender, assets);
        return totalAssets;
    }

    function convertToAssets(uint256 shares) external view returns (uint256) {
        return (shares * totalAssets) / 1000;
    }
}

/// Answers as a price feed and as the pair of an exchange.
contract Market {
    int256 private answer;
    uint112 private reserve0;
    uint112 private reserve1;

    function set(int256 price, uint112 first, uint112 second) external {
        (answer, reserve0, reserve1) = (price, first, second);
    }

    function latestRoundData() external view returns (uint80, int256, uint256, uint256, uint80) {
        return (1, answer, 0, 0, 1);
    }

    function getReserves() external view returns (uint112, uint112, uint32) {
        return (reserve0, reserve1, 0);
    }
}

/// An ERC-1967 proxy.
contract Proxy {
    bytes32 private constant SLOT = 0x360894a13ba1a3210667c828492db98dca3e2076cc3735a920a3ca505d382bbc;

    function upgradeTo(address implementation) external {
        assembly {
            sstore(SLOT, implementation)
        }
    }

    fallback() external {
        assembly {
            calldatacopy(0, 0, calldatasize())
            let ok := delegatecall(gas(), sload(SLOT), 0, calldatasize(), 0, 0)
            returndatacopy(0, 0, returndatasize())
            if iszero(ok) { revert(0, returndatasize()) }
            return(0, returndatasize())
        }
    }
}

/// A token with unusual answers.
contract Unusual {
    struct Order {
        address owner;
        int16[] amounts;
        string note;
    }

    event Withdrawn(address indexed owner, uint256 assets);

    bytes32 public constant symbol = "MKR";
    uint8 public constant decimals = 18;

    function name() external pure returns (string memory text) {
        for (uint256 i = 0; i < 50; i++) text = string.concat(text, "long");
    }

    function withdraw(uint256 assets) external {
        emit Withdrawn(msg.sender, assets);
    }

    function echo(Order calldata order) external pure returns (Order memory) {
        return order;
    }

    function zeros(uint256 length) external pure returns (bytes memory) {
        return new bytes(length);
    }

    /// Its reason looks like the error of a node.
    function reverts() external pure returns (uint256) {
        revert("rate limit exceeded: missing trie node");
    }

    function burnsAllGas() external pure returns (uint256) {
        assembly {
            invalid()
        }
    }

    function burns(uint256 amount) external view returns (uint256) {
        // The precompiled contract 9 uses up its gas on empty input.
        (bool ok,) = address(9).staticcall{gas: amount}("");
        while (gasleft() < amount / 32) {}
        return ok ? 0 : amount;
    }
}

/// Views that can tell how they are called.
contract Guarded {
    uint256 private calls;

    /// The rule of Chainlink's access controller.
    function onlyOrigin() external view returns (uint256) {
        require(msg.sender == tx.origin);
        return 42;
    }

    function onlyWithoutCode() external view returns (uint256) {
        require(msg.sender.code.length == 0);
        return 43;
    }

    /// Declared as a view in many ABIs, as Uniswap's quoter is.
    function writes() external returns (uint256) {
        return calls += 44;
    }

    function sender() external view returns (address) {
        return msg.sender;
    }

    function answerOfZero() external view returns (uint256) {
        (, bytes memory answer) = address(0).staticcall(msg.data);
        return answer.length;
    }

    function exhaustsGas() external view returns (uint256) {
        // Memory gets so expensive that the gas ends at once.
        return new bytes(2 ** 32 + calls).length;
    }

    /// As one of Vyper's early proxies answers.
    function symbol() external pure returns (bytes32[128] memory padded) {
        padded[0] = "MKR";
    }
}

/// Logs the transfers and approvals of anyone.
contract Stablecoin {
    event Transfer(address indexed from, address indexed to, uint256 value);
    event Approval(address indexed owner, address indexed spender, uint256 value);

    string public constant name = "USD Coin";
    string public constant symbol = "USDC";
    uint8 public constant decimals = 6;

    function move(address from, address to, uint256 value) external {
        emit Transfer(from, to, value);
    }

    function allow(address owner, address spender, uint256 value) external {
        emit Approval(owner, spender, value);
    }
}
