// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

// Mints with a Transfer, with USDT's Issue, with both or with neither. Like OpenZeppelin 4, it logs a used allowance.
// It keeps no balances.
contract Minter {
    string public constant symbol = "USDT";
    uint8 public constant decimals = 6;
    uint256 public totalSupply;
    mapping(address => uint256) public balanceOf;
    mapping(address => mapping(address => uint256)) public allowance;

    event Issue(uint256 amount);
    event Redeem(uint256 amount);
    event Transfer(address indexed from, address indexed to, uint256 value);
    event Approval(address indexed owner, address indexed spender, uint256 value);

    function mint(uint256 value, bool transfers, bool issues) external {
        totalSupply += value;
        if (transfers) emit Transfer(address(0), msg.sender, value);
        if (issues) emit Issue(value);
    }

    function mintAndBurn(uint256 unlogged, uint256 burned, bool transfers, bool redeems) external {
        totalSupply = totalSupply + unlogged - burned;
        if (transfers) emit Transfer(msg.sender, address(0), burned);
        if (redeems) emit Redeem(burned);
    }

    // As with USDT, this leaves the supply as it is.
    function sendToZero(uint256 value) external {
        balanceOf[address(0)] += value;
        emit Transfer(msg.sender, address(0), value);
    }

    function permit(address owner, address spender, uint256 value) public {
        allowance[owner][spender] = value;
        emit Approval(owner, spender, value);
    }

    function amidTransfers(uint256 count, bytes calldata call) external {
        for (uint256 i = 0; i < count; i++) emit Transfer(address(1), address(2), 0);
        (bool succeeded,) = address(this).call(call);
        require(succeeded);
    }

    function spend(address owner, address spender, uint256 value) external {
        permit(owner, spender, allowance[owner][spender] - value);
        emit Transfer(owner, spender, value);
    }
}

contract DatedFeed {
    uint8 public constant decimals = 8;
    uint256 private updatedAt;

    function update(uint256 ahead, uint256 perSecond) external { updatedAt = (block.timestamp + ahead) * perSecond; }

    function latestRoundData() external view returns (uint80, int256, uint256, uint256, uint80) {
        return (1, 25e8, updatedAt, updatedAt, 1);
    }
}
